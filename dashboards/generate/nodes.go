package main

func nodes() board {
	perNode := func(title, unit, about, expr string) panel {
		return graph(title, unit, about, query{"{{instance}}", expr})
	}
	return board{uid: "quorate-nodes", title: "Quorate / Nodes", about: "Processor, memory, disk and network of each node.", rows: []row{
		{"Processor and memory", []panel{
			perNode("CPU", "short", "Cores in use. Regular peaks come from flushes and seals.",
				`sum by (instance) (rate(process_cpu_seconds_total{$nodes}[$__rate_interval]))`),
			perNode("Resident memory", "bytes", "Memory of the process, with cached files. It may grow to the limit.",
				`sum by (instance) (process_resident_memory_bytes{$nodes})`),
			perNode("Heap as part of the memory limit", "percentunit", "Go's heap. It moves between two garbage collections. If even its low points are over 80 %, the node needs more memory.",
				`sum by (instance) (go_memstats_heap_alloc_bytes{$nodes}) / sum by (instance) (go_gc_gomemlimit_bytes{$nodes})`).limits(0.8, 0.95),
			perNode("Series as part of their memory", "percentunit", "What the series need at the end of the bucket, as a part of what they may take. From 100 % on, new series are rejected.",
				`sum by (instance) (quorate_series_memory_needed_bytes{$nodes}) / sum by (instance) (quorate_series_memory_limit_bytes{$nodes})`).limits(0.8, 1),
			perNode("Samples in memory", "bytes", "Samples that no file has yet. At flush.max_total_memcache_bytes, whose default grows with the series, the largest sets are flushed.",
				`sum by (instance) (quorate_shard_memcache_bytes{$nodes})`),
			perNode("Garbage collection", "percentunit", "Part of the time for which the garbage collector stops the process. Normal is below 0.1 %.",
				`sum by (instance) (rate(go_gc_duration_seconds_sum{$nodes}[$__rate_interval]))`),
			perNode("Goroutines", "short", "Goroutines of the process. They follow the number of sets and connections. A rise for days is a leak; report that as a bug.",
				`sum by (instance) (go_goroutines{$nodes})`),
		}},
		{"Disk and files", []panel{
			perNode("Free disk space", "bytes", "Free space of the data directory's file system. Below 1 GiB the node takes no new replicas, and below 512 MiB no writes.",
				`min by (instance) (quorate_node_free_bytes{$nodes})`).limits(10<<30, 1<<30),
			perNode("Open files", "percentunit", "Part of the files and connections that the process may have open. Normal is below 50 %.",
				`sum by (instance) (process_open_fds{$nodes}) / sum by (instance) (process_max_fds{$nodes})`).limits(0.8, 0.95),
			perNode("Background check", "Bps", "Files that are read to find damage, up to storage.scrub_bytes_per_second. It pauses when all files have been read.",
				`sum by (instance) (rate(quorate_node_scrubbed_bytes_total{$nodes}[$__rate_interval]))`),
		}},
		{"Fitness", []panel{
			graph("Impaired nodes", "short", "1 while a node is much slower than its peers or keeps crashing, and leaves leadership to them. Normal is 0.",
				query{"{{instance}}: {{cause}}", `max by (instance, cause) (quorate_node_impaired{$nodes})`}),
			perNode("Time of a sync", "s", "Typical time of a small durable write. A node is impaired from 20 ms on, if that is four times as long as on its peers.",
				`max by (instance) (quorate_node_sync_seconds{$nodes})`),
			perNode("Stalls", "s", "Typical lateness of a timer. Normal is below 2 ms. It rises if the process is busy, throttled or paused.",
				`max by (instance) (quorate_node_stall_seconds{$nodes})`),
		}},
		{"Network", []panel{
			perNode("Connections of clients", "short", "Open connections to the HTTP listeners. Half of the files that the process may open are for them.",
				`sum by (instance) (quorate_http_connections{$nodes})`),
			perNode("Time to other nodes", "s", "99th percentile of the time until another node has answered a Raft message, with its fsync. Normal is below 50 ms within a data centre.",
				`histogram_quantile(0.99, sum by (instance, le) (rate(quorate_peer_round_trip_seconds_bucket{$nodes}[$__rate_interval])))`).limits(0.5, 1),
			graph("Messages without an answer", "cps", "Raft messages to other nodes that got no answer, by reason. Normal is 0, with peaks while a node restarts.",
				query{"{{reason}}", `sum by (reason) (rate(quorate_peer_failures_total{$nodes}[$__rate_interval]))`}).stack(),
			perNode("Sent to other nodes", "Bps", "Raft messages to other nodes. With three replicas, a node sends about twice what its leaders write.",
				`sum by (instance) (rate(quorate_peer_message_bytes_total{$nodes, direction="out"}[$__rate_interval]))`),
			perNode("Rejected nodes", "cps", "Requests of nodes that belong to another cluster, or whose certificate does not fit. Normal is 0.",
				`sum by (instance) (rate(quorate_peer_refused_total{$nodes}[$__rate_interval]))`),
			graph("Certificates", "s", "Time until the certificate of a listener expires. Normal is more than a week.",
				query{"{{listener}} of {{instance}}", `min by (instance, listener) (quorate_certificate_expiry_timestamp_seconds{$nodes}) - time()`}).limits(7*86400, 86400).without("no TLS"),
		}},
	}}
}
