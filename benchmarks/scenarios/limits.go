package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/waiting"
)

// limitCosts measures what the limits of a tenant cost a write, from the request to the disk.
// Two tenants write in turn, and only one of them has limits.
type limitCosts struct {
	Series int `default:"20000" help:"Series of each tenant."`
	Rounds int `default:"100" help:"Samples per series in each turn."`
	Turns  int `default:"7" help:"How often each tenant writes."`
}

// highLimits are never reached, so that each is checked for every request, series or sample.
var highLimits = []string{
	"ingestion_rate=1e12", "request_rate=1e12", "max_global_series_per_user=1000000000", "max_global_series_per_metric=1000000000",
	"max_label_names_per_series=50", "max_label_name_length=500", "max_label_value_length=5000",
}

func (m *limitCosts) run(ctx context.Context, l *lab) error {
	s, _, err := l.startQuorate(ctx, "multi_tenancy: {enabled: true}")
	if err != nil {
		return err
	}
	const without, with = "without limits", "with limits"
	names := map[string]string{without: "free", with: "limited"}
	if err := s.createTenant(ctx, names[with], highLimits); err != nil {
		return errors.Join(err, s.explain())
	}
	l.printf("%d series x %d rounds in each turn; %s\n\n", m.Series, m.Rounds, strings.Join(highLimits, ", "))
	costs := make(map[string][]float64)
	for turn := range m.Turns + 1 {
		start := benchmarks.RecentStart(time.Now(), m.Rounds*(m.Turns+1), time.Second).Add(time.Duration(turn*m.Rounds) * time.Second)
		for _, kind := range []string{without, with} {
			load := benchmarks.WorkloadConfig{Series: m.Series, Rounds: m.Rounds, Start: start, Interval: time.Second, Seed: 1}
			report, err := runWholeLoad(ctx, benchmarks.Config{URLs: writeURLs(s), Tenant: names[kind], Server: s.processes()}, load)
			if err != nil {
				return errors.Join(fmt.Errorf("%s: %w", kind, err), s.explain())
			}
			if turn > 0 { // in the first, all series are new
				costs[kind] = append(costs[kind], 1e9/report.Steady.SamplesPerCPUSecond)
			}
		}
	}
	l.printf("| tenant | server CPU ns/sample, each turn | median |\n|---|---|---|\n")
	for _, kind := range []string{without, with} {
		text := fmt.Sprintf("%.0f", costs[kind])
		l.printf("| %s | %s | %.0f |\n", kind, strings.Trim(text, "[]"), median(costs[kind]))
	}
	l.printf("\nwith / without: %.3f\n", median(costs[with])/median(costs[without]))
	return s.stop()
}

// createTenant creates a tenant with limits. It retries, because the nodes agree on the newest format a moment after their start.
func (s *server) createTenant(ctx context.Context, name string, limits []string) (err error) {
	for _, path := range []string{"tenants/create?tenant=" + name, "tenants/limits?" + url.Values{"tenant": {name}, "limit": limits}.Encode()} {
		if waiting.Until(ctx, time.Second, func() bool {
			_, err = s.call(ctx, http.MethodPost, s.admin+"/api/v1/admin/"+path, nil)
			return err == nil
		}) != nil {
			return err
		}
	}
	return nil
}
