package main

func writes() board {
	return board{uid: "quorate-writes", title: "Quorate / Writes", about: "The way of samples from a request to the log of their shard.", rows: []row{
		{"Requests", []panel{
			graph("Answers", "reqps", "Write requests by status code. Normal is 204. 400 has samples that break a rule. 503 is retried, and need not be a fault: a tenant over its rate gets it too.",
				query{"{{code}}", `sum by (code) (rate(quorate_remote_write_requests_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Latency", "s", "Time from a request's headers to its answer. Normal is a 99th percentile below half a second.",
				quantiles("quorate_remote_write_duration_seconds")...).limits(0.5, 5),
			graph("Requests in progress", "short", "Requests being parsed and stored. Hundreds mean that senders are faster than the disks.",
				query{"{{instance}}", `sum by (instance) (quorate_remote_write_inflight_requests{$nodes})`}),
			graph("Waiting requests", "short", "Requests that wait for others to be stored. Normal is 0, except while senders deliver backlogs.",
				query{"{{instance}}", `sum by (instance) (quorate_remote_write_waiting_requests{$nodes})`}),
			graph("Shed requests", "reqps", "Requests that an overloaded node has answered with 503. Senders retry them. Normal is 0.",
				query{"{{class}}", `sum by (class) (rate(quorate_remote_write_shed_requests_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Bytes received", "Bps", "Size of request bodies, as sent and decompressed.",
				query{"{{form}}", `sum by (form) (rate(quorate_remote_write_received_bytes_total{$nodes}[$__rate_interval]))`}),
			graph("Memory of requests", "bytes", "Memory that is charged to the requests in progress. At write.max_in_flight_bytes, further requests are answered 503.",
				query{"{{instance}}", `sum by (instance) (quorate_remote_write_inflight_bytes{$nodes})`}),
			graph("Rejected senders", "reqps", "Requests without a valid token or password, or for another tenant. Normal is 0. Prometheus drops the samples of such requests.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_access_refused_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Results by protocol", "reqps", "Requests by remote write, OTLP, InfluxDB's lines and imports. Deferred ones get a 503 on purpose, as a tenant over its rate does. Normal is that none fails.",
				query{"{{protocol}} {{result}}", `sum by (protocol, result) (rate(quorate_write_requests_total{$nodes}[$__rate_interval])) > 0`}).stack(),
		}},
		{"Samples", []panel{
			graph("Stored", "cps", "Stored samples, histograms and exemplars.",
				query{"{{kind}}", `sum by (kind) (rate(quorate_remote_write_rows_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Rejected by a rule", "cps", "Samples that requests may not have, for example with invalid labels. Normal is 0.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_remote_write_refused_rows_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Rejected by their time or value", "cps", "Samples that no shard can take: too old, too new, or different from a stored one of the same time. Normal is 0.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_router_refused_total{$nodes}[$__rate_interval]))`}).stack(),
			graph("Already stored", "cps", "Samples that were there already, identical to the bit. They come from retries, or from two servers with the same targets.",
				query{"duplicates", `sum(rate(quorate_remote_write_duplicate_rows_total{$nodes}[$__rate_interval]))`}),
			graph("Left out", "cps", "Samples that a tenant's options exclude, such as relabelling.",
				query{"left out", `sum(rate(quorate_remote_write_left_out_samples_total{$nodes}[$__rate_interval]))`}),
			graph("Out of order", "cps", "Samples older than the newest one of their series. They are stored, but cost more memory.",
				query{"out of order", `sum(rate(quorate_shard_out_of_order_samples_total{$nodes}[$__rate_interval]))`}),
		}},
		{"Routing", []panel{
			graph("Known series", "percentunit", "Part of the series whose shard is known, so that their labels need no parsing. Normal is over 99 % on a node that holds every shard. It is less while new series arrive, and behind a balancer in a larger cluster.",
				query{"known", `sum(rate(quorate_router_route_cache_hits_total{$nodes}[$__rate_interval])) / (sum(rate(quorate_router_route_cache_hits_total{$nodes}[$__rate_interval])) + sum(rate(quorate_router_route_cache_misses_total{$nodes}[$__rate_interval])))`}),
			graph("Retries", "cps", "Further attempts within a request, because a set has a new leader. Normal is 0, with peaks at restarts.",
				query{"retries", `sum(rate(quorate_router_retries_total{$nodes}[$__rate_interval]))`}),
			graph("Rejected for lack of disk space", "cps", "Batches that a node did not store because disks are full. Normal is 0.",
				query{"{{instance}}", `sum by (instance) (rate(quorate_node_space_refusals_total{$nodes}[$__rate_interval]))`}).limits(0.001, 0.001),
		}},
	}}
}
