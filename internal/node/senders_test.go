package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/push"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestSendersOfInfluxDBWorkWithTheirDefaults(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.Access.Required = true
	n := startNode(t, s)
	secret := n.createToken(t, "writer", "write", "all_tenants=true")
	for _, c := range []struct {
		request, authorization string
		status                 int
		says                   string
	}{
		{"GET /ping", "", 204, ""},
		{"HEAD /ping", "", 204, ""},
		{"GET /ping?verbose=true", "", 200, `{"version":"1.8.0"}`},
		{"GET /health", "", 200, `"status":"pass"`},
		{"POST /query?q=CREATE+DATABASE+home", "", 401, ""},
		{"POST /query?q=CREATE+DATABASE+home&u=me&p=" + secret, "", 200, "results"},
		{"POST /write?u=me&p=" + secret, "", 204, ""},
		{"POST /api/v2/write", "Token me:" + secret, 204, ""},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		status, text := n.client().Request(t, method, path, strings.NewReader("room celsius=21"), "Authorization", c.authorization)
		if status != c.status || !strings.Contains(text, c.says) {
			t.Errorf("%s with %q: %d %s", c.request, c.authorization, status, text)
		}
	}
}

func TestGosClientOfAPushgatewayWorksWithItsDefaults(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()))
	took := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "took_seconds", Help: "Time of a backup.", Buckets: []float64{1}, NativeHistogramBucketFactor: 1.1})
	took.Observe(0.5)
	pusher := push.New("http://"+n.HTTPAddr()+"/api/v1/import/prometheus", "back/up").Grouping("dir", "/var/tmp").Collector(took)
	if err := pusher.PushContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := pusher.Delete(); err != nil {
		t.Error(err)
	}
	for _, query := range []string{"histogram_sum(took_seconds)", "took_seconds_sum * 1"} {
		if got := fmt.Sprint(n.client().Query(t, "", query, testserver.Now().UnixMilli())); got != "[map[dir:/var/tmp job:back/up] 0.5]" {
			t.Errorf("%s is %s", query, got)
		}
	}
}
