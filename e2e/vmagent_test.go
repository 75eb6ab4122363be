package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// scrapeYAML is read by Prometheus and vmagent alike.
const scrapeYAML = `
global: {scrape_interval: 1s}
scrape_configs:
- job_name: shop
  static_configs: [{targets: [%q]}]
`

// A vmagent that is told no more than what to scrape and where to write scrapes
// the same page as a real Prometheus. All that it scrapes arrives: of each scrape
// as many samples as Prometheus counts, with the same labels and values.
func TestAVmagentWithDefaultSettingsLosesNothing(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	page := startPage(t, startShop(t))
	binary, _ := buildPrometheus(t)
	dir, prometheus, vmagent := t.TempDir(), testport.FreeAddress(t), testport.FreeAddress(t)
	config := fmt.Sprintf(scrapeYAML, strings.TrimPrefix(page.URL, "http://"))
	if err := os.WriteFile(filepath.Join(dir, "scrape.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	startProcess(t, "prometheus", dir, binary, "--config.file=scrape.yml", "--web.listen-address="+prometheus).
		waitReady(t, "http://"+prometheus+"/-/ready")
	startProcess(t, "vmagent", dir, buildVmagent(t),
		"-promscrape.config=scrape.yml", "-remoteWrite.url="+s.url("/api/v1/write"), "-httpListenAddr="+vmagent)
	for _, base := range []string{"http://" + prometheus, s.url("")} {
		testwait.Until(t, "a scrape to be known at "+base, every(100*time.Millisecond, func() error {
			_, err := number(t, base, `up{job="shop"} == 1`, time.Now())
			return err
		}))
	}
	let(t, inForm(15*time.Second, 2*time.Minute))
	asked := time.Now()
	page.Close()

	const shop = `{job="shop",__name__!~"up|scrape_.+"}`
	const comparable = `{job="shop",__name__!~"up|scrape_.+",le=""}` // Prometheus writes le="1" as le="1.0"
	arrived := 0
	testwait.Until(t, "all that vmagent has scraped to arrive", every(200*time.Millisecond, func() error {
		m, err := metricValues(t, "http://"+vmagent)
		if err != nil {
			return err
		}
		arrived = countSamples(t, s.url(""), shop)
		if scraped := m["vm_promscrape_scraped_samples_sum"]; float64(arrived) != scraped {
			return fmt.Errorf("%v samples were scraped, %d have arrived", scraped, arrived)
		}
		return nil
	}))
	scrapes, err := number(t, s.url(""), `sum(sum_over_time(up{job="shop"}[1h]))`, time.Now())
	counted, errCounted := number(t, "http://"+prometheus, `scrape_samples_scraped{job="shop"}`, asked)
	if err := errors.Join(err, errCounted); err != nil {
		t.Fatal(err)
	}
	if float64(arrived) != scrapes*counted {
		t.Errorf("%d samples of %v scrapes arrived; Prometheus counts %v in each", arrived, scrapes, counted)
	}
	q := question{path: "/api/v1/query", params: params("query", comparable, "time", seconds(asked))}
	if problem := compare(t, q, "http://"+prometheus, s.url("")); problem != "" {
		t.Errorf("what vmagent wrote is not what Prometheus has: %s", problem)
	}
	if _, text := get(t, "http://"+vmagent, "/metrics", nil); strings.Contains(string(text), `status_code="4`) {
		t.Error("vmagent got a 4xx, after which it gives up zstd")
	}
	t.Logf("%d samples of %v scrapes arrived, of each as many as Prometheus counts: %v", arrived, scrapes, counted)
}

// startPage serves what a shop exposes, for ever the same.
func startPage(t *testing.T, s *shop) *httptest.Server {
	t.Helper()
	status, text := get(t, "http://"+s.address, "/metrics", nil)
	if status != http.StatusOK {
		t.Fatalf("the shop answers %d", status)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = w.Write(text)
	}))
	t.Cleanup(server.Close)
	return server
}

// number asks for a single value.
func number(t *testing.T, base, promql string, at time.Time) (float64, error) {
	t.Helper()
	series := query(t, base, promql, at)
	if len(series) != 1 || len(series[0].Value) != 2 {
		return 0, fmt.Errorf("%s: want one value, got %v", promql, series)
	}
	return strconv.ParseFloat(fmt.Sprint(series[0].Value[1]), 64)
}

// countSamples counts the samples of the last hour.
func countSamples(t *testing.T, base, selector string) (count int) {
	t.Helper()
	for _, series := range query(t, base, selector+"[1h]", time.Now()) {
		count += len(series.Values)
	}
	return count
}

// answeredSeries is a series of an instant query's answer.
type answeredSeries struct {
	Metric map[string]string
	Value  []any
	Values [][]any
}

func query(t *testing.T, base, promql string, at time.Time) []answeredSeries {
	t.Helper()
	status, body := get(t, base, "/api/v1/query", params("query", promql, "time", seconds(at)))
	var answer struct {
		Data struct{ Result []answeredSeries }
	}
	if err := json.Unmarshal(body, &answer); err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %.500s", promql, status, body)
	}
	return answer.Data.Result
}
