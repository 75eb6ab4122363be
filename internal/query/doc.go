// Package query groups the parts of a query below the HTTP API of package promql: its operators (plan),
// the search for its series (selection), evaluation where the samples are (fanout, kernel, workers),
// cached results (resultcache), lists and counts of series (listing, cardinality), raw samples (rawscan),
// a query's options and counters (queryctx), its filter (seriesfilter), the log of slow queries (querylog),
// who reads which metrics (metricuse), errors for queries in MetricsQL (metricsql), reads for the write path (lookup),
// the memory of Prometheus' engine (enginesize), and likely mistakes in the selectors and patterns of settings (patternlint).
package query
