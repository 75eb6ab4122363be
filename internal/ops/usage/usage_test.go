package usage

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
)

func TestARateIsThatOfTheLastWholePeriod(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	m := NewMeter(func() time.Time { return now })
	for _, step := range []struct {
		after   time.Duration
		samples int
		want    float64
	}{{0, 100, 0}, {9 * time.Second, 100, 0}, {time.Second, 50, 20}, {10 * time.Second, 0, 5}, {20 * time.Second, 0, 0}} {
		now = now.Add(step.after)
		m.Wrote(1, step.samples)
		if got := m.Work()[1].Samples.PerSecond; got != step.want {
			t.Errorf("after %v: %v samples/s, want %v", step.after, got, step.want)
		}
	}
	if total := m.Work()[1].Samples.Total; total != 250 {
		t.Errorf("%v samples in total, want 250", total)
	}
}

func TestMetricsNameABoundedNumberOfTenants(t *testing.T) {
	const tenants = maxNamed + 50
	m := NewMeter(time.Now)
	for id := range quorate.TenantID(tenants) {
		m.Wrote(id+1, 10)
	}
	c := &Collector{
		Meter: m,
		Use: func(time.Time) map[quorate.TenantID]lifecycle.Use {
			return map[quorate.TenantID]lifecycle.Use{1: {ActiveSeries: 7, DiskBytes: 1000}, tenants: {ActiveSeries: 5}}
		},
		Name: func(id quorate.TenantID) (string, bool) { return fmt.Sprintf("t%d", id), true },
	}
	if n := testutil.CollectAndCount(c, "quorate_tenant_written_samples_total"); n != maxNamed+1 {
		t.Errorf("%d series, want one for each of %d tenants and one for all others", n, maxNamed)
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := make(map[string]float64)
	for _, f := range families {
		for _, s := range f.GetMetric() {
			values[f.GetName()+"/"+s.GetLabel()[0].GetValue()] = s.GetCounter().GetValue() + s.GetGauge().GetValue()
		}
	}
	for name, want := range map[string]float64{
		"quorate_tenant_written_samples_total/t1": 10, "quorate_tenant_written_samples_total/": 500,
		"quorate_tenant_active_series/t1": 7, "quorate_tenant_active_series/": 5, "quorate_tenant_disk_bytes/t1": 1000,
	} {
		if values[name] != want {
			t.Errorf("%s is %v, want %v", name, values[name], want)
		}
	}
}
