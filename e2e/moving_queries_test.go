//go:build moving

package e2e

import "time"

// exactQueries must have the same bits as the source's answers, on the raw days of a single server.
// They avoid resets(), since Thanos removes resets before its engine sees them.
func exactQueries() (all []boundedQuery) {
	for _, promql := range []string{
		`web_requests_total{$c}`,
		`web_connections{$c} offset 7m`,
		`timestamp(web_queue_length{$c})`,
		`count by (__name__) ({$c,job!=""})`,
		`absent(web_connections{$c,job="batch"})`,
		`rate(web_requests_total{$c}[5m])`,
		`irate(web_packets{$c}[5m])`,
		`increase(web_requests_total{$c}[6h])`,
		`sum by (job, code) (web_requests_total{$c})`,
		`rate(web_request_seconds_sum{$c}[1h]) / rate(web_request_seconds_count{$c}[1h])`,
		`histogram_quantile(0.7, rate(web_request_seconds_bucket{$c}[30m]))`,
		`count_over_time(web_connections{$c}[1d])`,
		`sum_over_time(web_queue_length{$c}[1h])`,
		`max_over_time(web_connections{$c}[3h])`,
		`min_over_time(web_connections{$c}[3h])`,
		`quantile_over_time(0.5, web_queue_length{$c}[2h])`,
		`changes(web_queue_length{$c}[1h])`,
		`delta(web_connections{$c}[1h])`,
		`max_over_time(rate(web_requests_total{$c,instance="steady"}[5m])[1h:7m])`,
		`web_response_bytes{$c}`,
		`increase(web_response_bytes{$c}[3h])`,
		`histogram_quantile(0.9, rate(web_response_bytes{$c}[30m]))`,
		`sum by (job) (web_response_bytes{$c})`,
		`web_waiting_seconds{$c}`,
		`sum_over_time(web_waiting_seconds{$c}[1h])`,
	} {
		all = append(all, boundedQuery{promql: promql})
	}
	return all
}

// maxCounted is the most that a counter counts in a time.
func maxCounted(d time.Duration) float64 { return maxRate*d.Seconds() + maxRounding }

// maxMoved is the most that a gauge moves in a time.
func maxMoved(d time.Duration) float64 { return maxSlope*d.Seconds() + maxRounding }

// thanosQueries are what Thanos Query and Quorate are asked.
func thanosQueries() []queryGroup {
	const single, pairs, all, fiveMinutes = "solo", "east|west", ".+", 5 * time.Minute
	groups := []queryGroup{
		{name: "raw days of one server", clusters: single, over: stretch{rawFrom + oneDay, historyEnd}, step: 1777 * time.Second, queries: exactQueries()},
		{name: "raw days of pairs", clusters: pairs, over: stretch{44 * oneDay, 51 * oneDay}, step: fiveMinutes, queries: rawPairQueries()},
	}
	for _, period := range []struct {
		name             string
		days             stretch
		resolution, step time.Duration
		restart          time.Duration // the hour with one of fast-restarts
	}{
		{"hours", stretch{0, fiveMinutesFrom}, time.Hour, time.Hour, onDay(2, 5, 0)},
		{"five minutes", stretch{fiveMinutesFrom, rawFrom}, fiveMinutes, 35 * time.Minute, onDay(32, 5, 0)},
	} {
		add := func(name, clusters string, over stretch, queries []boundedQuery) {
			groups = append(groups, queryGroup{name: period.name + name, clusters: clusters, over: over, step: period.step, resolution: period.resolution, queries: queries})
		}
		inner := stretch{period.days.from + oneDay, period.days.to - time.Hour}
		add(" of one server", single, inner, downsampledQueries(period.resolution))
		// These windows have a reset well inside, so nothing differs at their ends.
		add(" around a reset", single, stretch{period.restart + 2*time.Hour, period.restart + 4*time.Hour},
			[]boundedQuery{{`increase(web_requests_total{$c,instance="fast-restarts"}[6h])`, 0}})
		add(" of pairs", pairs, inner, downsampledPairQueries(period.resolution))
		add(" into the next resolution", all, stretch{period.days.to, period.days.to + oneDay}, crossingQueries(period.resolution))
	}
	return groups
}

// rawPairQueries allow for the choice of the server. Quorate returns to the first one after its outage,
// while Thanos stays with the second, whose samples are up to an interval away.
func rawPairQueries() []boundedQuery {
	// When Thanos changes servers, which it also does between chunks, it has no sample for three intervals.
	const skipped = 3 * scrapeEvery
	return []boundedQuery{
		// Thanos may skip the staleness marker of a histogram, so these are floats.
		{`count by (cluster, __name__) ({$c,__name__=~"web_request.*|web_connections"})`, 0},
		{`max_over_time(web_connections{$c}[3h])`, maxMoved(scrapeEvery)},
		{`web_connections{$c}`, maxMoved(skipped)},
		{`web_requests_total{$c}`, maxCounted(skipped)},
		{`histogram_count(web_response_bytes{$c,job="web"})`, maxCounted(skipped)},
		{`histogram_count(web_waiting_seconds{$c,job="web"})`, maxMoved(skipped)},
		{`increase(web_requests_total{$c,instance="steady"}[1d])`, maxCounted(skipped)},
		// After a reset, Thanos loses the increase of each such gap. A window may have two.
		{`increase(web_requests_total{$c}[3h])`, maxCounted(2 * skipped)},
		// In the other pair, Thanos itself sees false resets of histograms.
		{`histogram_count(increase(web_response_bytes{$c,cluster="east"}[3h]))`, maxCounted(skipped)},
	}
}

// downsampledQueries have the same points on both sides, unless a counter is reset. Only checkHistory covers
// the buckets of gauge histograms and the resets of native histograms, because Thanos' own answers are wrong there.
func downsampledQueries(resolution time.Duration) []boundedQuery {
	return []boundedQuery{
		{`web_connections{$c}`, 0},
		{`timestamp(web_queue_length{$c})`, 0},
		{`histogram_avg(web_waiting_seconds{$c})`, 0},
		{`increase(web_requests_total{$c,instance=~"steady|batch.*"}[1d])`, 0},
		{`histogram_quantile(0.7, rate(web_request_seconds_bucket{$c,instance=~"steady|batch.*"}[6h]))`, 0},
		{`increase(web_response_bytes{$c,instance=~"steady|batch.*"}[6h])`, 0},
		// PromQL extrapolates by up to an interval, but not to below zero. Thanos hides the reset, and so that limit.
		{`increase(web_requests_total{$c,instance=~".*restarts"}[1d])`, maxCounted(resolution)},
		{`increase(web_packets{$c,instance=~".*restarts"}[6h])`, maxCounted(resolution)},
	}
}

// downsampledPairQueries allow for Thanos' own errors; checkHistory holds Quorate to tighter bounds. When Thanos
// changes servers, it has no point for three intervals after the last one, which may be almost empty.
func downsampledPairQueries(resolution time.Duration) []boundedQuery {
	skipped := 4 * resolution
	return []boundedQuery{
		// The skipped points are this part of a day's, and no point is further from their mean than the swing.
		{`avg_over_time(web_connections{$c,job="web"}[1d])`, gaugeSwing * float64(skipped) / float64(oneDay)},
		{`increase(web_requests_total{$c,instance="steady"}[1d])`, maxCounted(skipped)},
		{`histogram_count(increase(web_response_bytes{$c,instance="steady"}[1d]))`, maxCounted(skipped)},
		// After a reset, Thanos loses the increase of each such gap. A day may have two.
		{`increase(web_requests_total{$c,instance=~".*restarts"}[1d])`, maxCounted(2 * skipped)},
	}
}

// crossingQueries have windows that end in the next finer resolution. Thanos keeps reading the coarse
// blocks, so the two extrapolate differently, by up to one interval.
func crossingQueries(resolution time.Duration) []boundedQuery {
	return []boundedQuery{
		{`increase(web_requests_total{$c,job="web"}[1d])`, maxCounted(resolution)},
		{`histogram_count(increase(web_response_bytes{$c,instance="steady"}[1d]))`, maxCounted(resolution)},
	}
}
