//go:build clients

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The program has two replicas with equal labels, slow callbacks, and a gauge that is NaN.
func TestDeltasOfTheJavaScriptSDKAreCountedExactly(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "javascript"))); err != nil {
		t.Fatal(err)
	}
	mustRun(t, dir, "npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund")
	s := startServer(t, "")
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", s.url(""))
	t.Setenv("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", "delta")
	var counted struct {
		Orders, Sum                   float64
		StartsAfterEnd, FailedExports int
	}
	if err := json.Unmarshal([]byte(mustRun(t, dir, "node", "shop.mjs")), &counted); err != nil {
		t.Fatal(err)
	}
	if counted.StartsAfterEnd == 0 || counted.FailedExports > 0 {
		t.Errorf("the program reports %+v; want deltas that start after their end, and no failed export", counted)
	}
	// The range ends at the newest sample, since increase extrapolates beyond that.
	newest, err := numberOrError(t, s, "max(timestamp(orders_total))", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for form, want := range map[string]float64{
		"%s(orders_total[1h])":            counted.Orders,
		"%s(price_count[1h])":             counted.Orders,
		`%s(price_bucket{le="+Inf"}[1h])`: counted.Orders,
		"%s(price_sum[1h])":               counted.Sum,
		"histogram_count(%s(weight[1h]))": counted.Orders,
		"histogram_sum(%s(weight[1h]))":   counted.Sum,
	} {
		for _, function := range []string{"sum_over_time", "increase"} {
			q := fmt.Sprintf(form, function)
			if got, err := numberOrError(t, s, q, time.UnixMilli(int64(math.Round(1000*newest)))); err != nil || got != want {
				t.Errorf("%s is %v, %v; the program counted %v", q, got, err, want)
			}
		}
	}
	t.Logf("%+v", counted)
}
