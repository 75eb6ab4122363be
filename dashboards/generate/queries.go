package main

func queries() board {
	return board{uid: "quorate-queries", title: "Quorate / Queries", about: "The way of a query from its request to the samples.", rows: []row{
		{"Requests", []panel{
			graph("Requests", "reqps", "Requests to the query API, by endpoint.",
				query{"{{endpoint}}", `sum by (endpoint) (rate(quorate_query_requests_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Answers", "reqps", "Requests to the query API by status code. Normal is 200. 400 and 422 are errors of the user, and 5xx those of the cluster.",
				query{"{{code}}", `sum by (code) (rate(quorate_query_requests_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Running and waiting", "short", "Requests in progress, and queries that wait in the queue because query.concurrency run. Normal is that none waits for long.",
				query{"running", `sum(quorate_query_requests_in_flight{$nodes})`},
				query{"waiting", `sum(quorate_query_waiting{$nodes})`}),
			graph("Latency by endpoint", "s", "99th percentile of the duration, with waiting. Compare it with other days.",
				query{"{{endpoint}}", `histogram_quantile(0.99, sum by (endpoint, le) (rate(quorate_query_request_duration_seconds_bucket{$nodes}[$__rate_interval])))`}),
			graph("Median latency by endpoint", "s", "Median of the duration, with waiting. Normal for dashboards is below 0.1 s.",
				query{"{{endpoint}}", `histogram_quantile(0.5, sum by (endpoint, le) (rate(quorate_query_request_duration_seconds_bucket{$nodes}[$__rate_interval])))`}),
			graph("Samples read", "cps", "Samples that queries read. A sudden rise comes from a query over a long time or many series; quorate ctl queries list shows it.",
				query{"{{instance}}", `sum by (instance) (rate(prometheus_engine_query_samples_total{$nodes}[$__rate_interval]))`}).stack(),
		}},
		{"Evaluation", []panel{
			graph("Evaluated by", "reqps", "Queries that are evaluated where their samples are (kernels), and those for which Prometheus' engine reads the samples. Normal is mostly kernels.",
				query{"{{by}}", `sum by (by) (rate(quorate_query_evaluations_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Fallbacks", "ops", "Parts of queries that Prometheus' slower engine evaluates, by reason. Normal is few. stats=all shows them in a query's plan.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_query_fallbacks_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Steps from the result cache", "percentunit", "Part of the steps of range queries that were known from an earlier query. Dashboards that refresh reach over 90 %.",
				query{"cached", `sum(rate(quorate_query_steps_total{$nodes, from="cache"}[$__rate_interval])) / sum(rate(quorate_query_steps_total{$nodes}[$__rate_interval]))`}),
			graph("Memory of the result cache", "bytes", "Memory of cached results. It grows to query.result_cache_bytes.",
				query{"{{instance}}", `sum by (instance) (quorate_query_result_cache_bytes{$nodes})`}),
		}},
		{"Storage", []panel{
			graph("Sets read", "cps", "ReplicaSets that queries read. A query reads the shards of each day in its time range.",
				query{"sets", `sum(rate(quorate_router_sets_queried_total{$nodes}[$__rate_interval]))`}),
			graph("Open views", "short", "Sets that queries are reading. If the number grows for hours without queries, a view leaks; report that as a bug.",
				query{"{{instance}}", `sum by (instance) (quorate_shard_views{$nodes})`}),
			graph("Confirmed reads", "cps", "Reads of sets that were confirmed by a lease, or by a question to the other replicas. cluster.read_lease makes the question unnecessary.",
				query{"{{by}}", `sum by (by) (rate(quorate_raft_confirmed_reads_total{$nodes}[$__rate_interval]))`}).stack(),
		}},
	}}
}
