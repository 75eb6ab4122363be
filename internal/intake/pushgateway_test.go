package intake_test

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"github.com/quorate/quorate/internal/intake"
)

func TestThePathOfAPushHasLabels(t *testing.T) {
	for path, want := range map[string]string{
		"job/nightly":                       `m{host="own",job="nightly"} 1`,
		"job/nightly/":                      `m{host="own",job="nightly"} 1`,
		"job/a%2Fb/host/x+y%20z":            `m{host="x+y z",job="a/b"} 1`,
		"job@base64/YS9i/host@base64/=":     `m{job="a/b"} 1`,
		"job/metrics/p@base64/L3Zhci90bXA=": `m{host="own",job="metrics",p="/var/tmp"} 1`,
		"job/nightly?extra_label=site=n":    `m{host="own",job="nightly",site="n"} 1`,
		"job":                               "must end in /metrics/job/JOB",
		"job/nightly/host":                  "must end in /metrics/job/JOB",
		"host/a":                            "must end in /metrics/job/JOB",
		"job@base64/=":                      "the job in the path is empty",
		"job/nightly/host@base64/!":         "not in URL-safe base64",
		"job/nightly/host@base64/_w":        "not UTF-8",
		"job/nightly/__name__/other":        "begin with __",
		"job/nightly/a=b/c":                 "have a =",
	} {
		e := new(endpoint)
		status, text := post(t, intake.Pushgateway(configFor(t, e)), "/api/v1/import/prometheus/metrics/"+path, strings.NewReader(`m{host="own"} 1`))
		stored := status == http.StatusOK && slices.Equal(e.samples, []string{want})
		if refused := status == http.StatusBadRequest && strings.Contains(text, want) && len(e.samples) == 0; !stored && !refused {
			t.Errorf("%s: %d %s, stored %q; want %s", path, status, text, e.samples, want)
		}
	}
}

var protobuf = []string{"Content-Type", string(expfmt.NewFormat(expfmt.TypeProtoDelim))}

// gathered returns a counter and a histogram in a format.
func gathered(t testing.TB, format expfmt.FormatType, nativeFactor float64) []byte {
	t.Helper()
	runs := prometheus.NewCounter(prometheus.CounterOpts{Name: "runs_total", Help: "Runs."})
	runs.Add(3)
	took := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "took_seconds", Help: "Time.", Buckets: []float64{1}, NativeHistogramBucketFactor: nativeFactor})
	took.Observe(0.5)
	registry := prometheus.NewRegistry()
	registry.MustRegister(runs, took)
	all, err := registry.Gather()
	var body bytes.Buffer
	for i := 0; i < len(all) && err == nil; i++ {
		err = expfmt.NewEncoder(&body, expfmt.NewFormat(format)).Encode(all[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	return body.Bytes()
}

func TestAPushInProtobufEqualsOneInText(t *testing.T) {
	text, binary := new(endpoint), new(endpoint)
	post(t, intake.Pushgateway(configFor(t, text)), "/metrics/job/a", bytes.NewReader(gathered(t, expfmt.TypeTextPlain, 0)))
	post(t, intake.Pushgateway(configFor(t, binary)), "/metrics/job/a", bytes.NewReader(gathered(t, expfmt.TypeProtoDelim, 0)), protobuf...)
	slices.Sort(text.samples)
	slices.Sort(binary.samples)
	if len(text.samples) != 5 || !slices.Equal(binary.samples, text.samples) || !slices.Equal(binary.metadata, text.metadata) {
		t.Errorf("protobuf gives\n%q %q, text\n%q %q", binary.samples, binary.metadata, text.samples, text.metadata)
	}
}

func TestABrokenPushInProtobufIsRejected(t *testing.T) {
	good := gathered(t, expfmt.TypeProtoDelim, 0)
	for says, body := range map[string][]byte{
		"everything before line 2 is stored":   good[:len(good)-1],
		"over the limit of 4 MiB":              binary.AppendUvarint(nil, 1<<40),
		"line 1: the metric family is invalid": append([]byte{2, 0xff, 0xff}, good...),
	} {
		status, text := post(t, intake.Pushgateway(configFor(t, new(endpoint))), "/metrics/job/a", bytes.NewReader(body), protobuf...)
		if status/100 != 4 || !strings.Contains(text, says) {
			t.Errorf("%d %s, want %q", status, text, says)
		}
	}
}

func FuzzPushInProtobuf(f *testing.F) {
	f.Add(gathered(f, expfmt.TypeProtoDelim, 0))
	f.Add(gathered(f, expfmt.TypeProtoDelim, 1.1))
	f.Fuzz(func(t *testing.T, body []byte) {
		if status, text := post(t, intake.Pushgateway(configFor(t, new(endpoint))), "/metrics/job/a", bytes.NewReader(body), protobuf...); status >= http.StatusInternalServerError {
			t.Errorf("%d %s", status, text)
		}
	})
}
