package main

func overview() board {
	return board{uid: "quorate", title: "Quorate", about: "Whether a Quorate cluster is well, from its own metrics. The links lead to the details.", rows: []row{
		{"Is anything wrong?", []panel{
			number("Nodes", "short", "Nodes that answer Prometheus. All of them should.",
				`count(quorate_raft_groups{$nodes})`),
			number("Silent nodes", "short", "Nodes that the cluster has not heard from for a minute. Normal is 0, or 1 during a rolling restart.",
				`sum(quorate_meta_node_silence_seconds{$cluster_wide} > bool 60)`).limits(1, 2),
			number("Sets without a leader", "short", "ReplicaSets that take no writes and answer no queries, because most of their replicas are away. Normal is 0.",
				`max(quorate_meta_leaderless_sets{$cluster_wide})`).limits(1, 1),
			// Without requests, none has failed. The part after "or" says so as long as a node answers.
			number("Failed writes", "percentunit", "Part of the write requests that are answered 5xx, for the protocol that fails most. Intended waits, as of a tenant over its rate, do not count. Normal is 0, except for seconds after a restart.",
				`max(sum by (protocol) (rate(quorate_write_requests_total{$nodes, result="failed"}[$__rate_interval])) / (sum by (protocol) (rate(quorate_write_requests_total{$nodes, result!="deferred"}[$__rate_interval])) > 0)) or 0 * count(quorate_write_requests_total{$nodes})`).limits(0.01, 0.05),
			number("Failed queries", "percentunit", "Part of the requests to the query API that are answered 5xx. Normal is 0.",
				`sum(rate(quorate_query_requests_total{$nodes, code=~"5.."}[$__rate_interval])) / (sum(rate(quorate_query_requests_total{$nodes}[$__rate_interval])) > 0) or 0 * count(quorate_raft_groups{$nodes})`).limits(0.01, 0.05),
			number("Least free disk space", "bytes", "Free space of the fullest data directory. Below 1 GiB, the node takes no new replicas, and below 512 MiB no writes.",
				`min(quorate_node_free_bytes{$nodes})`).limits(10<<30, 1<<30),
		}},
		{"Writes", []panel{
			graph("Samples stored", "cps", "Samples, histograms and exemplars that each node has received and stored. Normal is a steady line.",
				query{"{{instance}}", `sum by (instance) (rate(quorate_remote_write_rows_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Latency of writes", "s", "Time from a write request's headers to its answer. Normal is a 99th percentile below half a second.",
				quantiles("quorate_remote_write_duration_seconds")...).limits(0.5, 5),
			graph("Samples rejected", "cps", "Samples that senders must not send again, by reason. Normal is 0. The dashboard of tenants shows whose they are.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_remote_write_refused_rows_total{$nodes}[$__rate_interval]))`}).stack(),
		}},
		{"Queries", []panel{
			graph("Queries", "reqps", "Requests to the query API, by endpoint.",
				query{"{{endpoint}}", `sum by (endpoint) (rate(quorate_query_requests_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Latency of queries", "s", "Duration of all requests to the query API, with waiting. Long time ranges take longer, so compare it with other days.",
				quantiles("quorate_query_request_duration_seconds")...),
			graph("Running and waiting", "short", "Requests in progress, and queries that wait in the queue. Normal is that none waits for long.",
				query{"running", `sum(quorate_query_requests_in_flight{$nodes})`},
				query{"waiting", `sum(quorate_query_waiting{$nodes})`}),
		}},
		{"Resources", []panel{
			graph("Series", "short", "Series of the open days in the memory of each node. A series counts once for each open day and replica. A sudden rise comes from a new label with many values.",
				query{"{{instance}}", `sum by (instance) (quorate_shard_series{$nodes})`}),
			graph("Memory", "bytes", "Resident memory. It may grow to the limit that the dashboard of nodes shows.",
				query{"{{instance}}", `sum by (instance) (process_resident_memory_bytes{$nodes})`}),
			graph("CPU", "short", "Cores in use. Regular peaks come from flushes and seals.",
				query{"{{instance}}", `sum by (instance) (rate(process_cpu_seconds_total{$nodes}[$__rate_interval]))`}),
		}},
	}}
}
