package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// dayPanel is a query of a dashboard. Without a range, it is an instant query.
type dayPanel struct {
	query      string
	back, step time.Duration
}

// nativeMetric is the first metric that the workload makes a native histogram.
const nativeMetric = "garbage_collection_pause_seconds"

// panels returns the queries of the dashboards. One metric has 2 % of the series, and one job 10 %.
func (d *dayInTheLife) panels() []dayPanel {
	all := []dayPanel{
		{`sum by(job)(rate(http_requests_total[5m]))`, time.Hour, d.Interval},
		{`sum by(job)(rate(cache_evictions_total[5m])) / sum by(job)(rate(cache_lookups_total[5m]))`, time.Hour, d.Interval},
		{`topk(10, process_resident_memory_bytes)`, 0, 0},
		{`sum by(pod)(rate(process_cpu_seconds_total{job="checkout"}[5m]))`, time.Hour, d.Interval},
		{`max by(zone)(queue_depth_average{job="checkout"})`, 6 * time.Hour, 4 * d.Interval},
		{`sum by(handler)(rate(http_requests_total{job="payments"}[5m]))`, 24 * time.Hour, 20 * d.Interval},
	}
	if d.Histograms < 8 {
		all = append(all, dayPanel{`histogram_quantile(.99, sum by(le,job)(rate(http_request_duration_seconds_bucket[5m])))`, time.Hour, d.Interval})
	}
	if d.Histograms > 0 {
		all = append(all, dayPanel{`histogram_quantile(.99, sum(rate(` + nativeMetric + `{job="checkout"}[5m])))`, time.Hour, d.Interval})
	}
	return all
}

// url returns the panel's request for samples from first to newest. Like Grafana, it aligns the range with the step.
func (p dayPanel) url(s *server, first, newest time.Time) string {
	seconds := func(t time.Time) string { return strconv.FormatFloat(float64(t.UnixMilli())/1000, 'f', 3, 64) }
	if p.back == 0 {
		return s.http + "/api/v1/query?" + url.Values{"query": {p.query}, "time": {seconds(newest)}}.Encode()
	}
	start := newest.Add(-min(p.back, newest.Sub(first)))
	return s.http + "/api/v1/query_range?" + url.Values{
		"query": {p.query}, "start": {seconds(start.Truncate(p.step))}, "end": {seconds(newest.Truncate(p.step))}, "step": {fmt.Sprint(p.step.Seconds())},
	}.Encode()
}

// readable returns the time of the newest samples, once there are enough for every panel and rule.
func (r *dayRun) readable(ctx context.Context) (newest time.Time, err error) {
	err = waiting.Until(ctx, r.Interval/5, func() bool {
		newest = r.record.now().newest
		return newest.Sub(r.plan.start) > 25*r.Interval
	})
	return newest, err
}

// showDashboards asks each panel every two intervals of the clock, up to the newest samples, until ctx
// ends. An empty answer counts as a failure.
func (r *dayRun) showDashboards(ctx context.Context) error {
	panels := r.panels()
	tick := time.NewTicker(2 * r.Interval / time.Duration(len(panels)))
	defer tick.Stop()
	for i := 0; ; i++ {
		newest, err := r.readable(ctx)
		if err != nil {
			return err
		}
		p, s, began := panels[i%len(panels)], r.cluster.nodes[i%r.Nodes], time.Now()
		body, err := s.call(ctx, http.MethodGet, p.url(s, r.plan.start, newest), nil)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil && !bytes.Contains(body, []byte(`"metric"`)) {
			err = fmt.Errorf("%s has no result at %v", p.query, newest)
		}
		r.record.asked(time.Since(began), err)
		if err := waiting.On(ctx, tick.C); err != nil {
			return err
		}
	}
}

// ruleResult is the series of the first rule.
const ruleResult = "job:http_requests:rate5m"

// rules returns a rule file that reads the samples of a time behind the clock. A query_offset cannot
// be negative, so the selectors have the offset for a time ahead of it.
func (d *dayInTheLife) rules(behind time.Duration) string {
	text := fmt.Sprintf(`groups:
- name: recording
  interval: %[1]dms
  query_offset: %[2]dms
  rules:
  - {record: "`+ruleResult+`", expr: "sum by(job)(rate(http_requests_total[5m] AHEAD))"}
  - {record: "pod:process_cpu_seconds:rate5m", expr: "sum by(pod)(rate(process_cpu_seconds_total[5m] AHEAD))"}
  - {record: "job_le:http_request_duration_seconds:rate5m", expr: "sum by(job,le)(rate(http_request_duration_seconds_bucket[5m] AHEAD))"}
  - {record: "job:`+nativeMetric+`:rate5m", expr: "sum by(job)(rate(`+nativeMetric+`[5m] AHEAD))"}
- name: alerting
  interval: %[1]dms
  query_offset: %[2]dms
  rules:
  - {alert: CircuitOpen, expr: "max by(job)(circuit_breaker_open AHEAD) > 0", for: 5m}
  - {alert: ManyTimeouts, expr: "sum by(job)(rate(http_request_timeouts_total[5m] AHEAD)) > 10 * sum by(job)(rate(http_requests_total[5m] AHEAD))", for: 5m}
`, max(2*d.Interval, time.Second).Milliseconds(), max(behind, 0).Milliseconds())
	ahead := ""
	if behind <= -time.Millisecond {
		ahead = fmt.Sprintf(" offset %dms", behind.Milliseconds())
	}
	return strings.ReplaceAll(text, " AHEAD", ahead)
}

// moveRules keeps the rules at the newest samples until ctx ends. At the real rate they stay as they are.
func (r *dayRun) moveRules(ctx context.Context) error {
	var stored time.Duration
	for first := true; ; first = false {
		newest, err := r.readable(ctx)
		if err != nil {
			return err
		}
		// One more interval, because the newest time moves once a round, and the clock all the time.
		if behind := time.Since(newest) + r.Interval; first || (behind-stored).Abs() > 2*r.Interval {
			if _, _, err := fetch(ctx, http.MethodPost, r.cluster.nodes[0].http+"/config/v1/rules/day", nil, []byte(r.rules(behind))); err != nil {
				r.record.failed(ctx, err)
			} else {
				stored = behind
			}
		}
		if err := waiting.For(ctx, r.Interval/3); err != nil {
			return err
		}
	}
}
