package main

// archive returns the row about backups and cold days. Only the metadata leader exports the
// state of the backup, and only with an archive and not on hold.
func archive() row {
	const none = "No archive, or on hold"
	return row{"Archive", []panel{
		graph("Age of the backup", "s", "A restore would lose the writes of this time. Normal is below 75 s, or a little more than archive.every. There is no line while no complete point is known.",
			query{"complete until", `time() - max(quorate_archive_complete_timestamp_seconds{$cluster_wide} > 0)`}).limits(600, 3600).without("No complete point"),
		graph("Waiting for upload", "bytes", "Sealed files that the archive does not have yet. Normal is 0, with a peak after each seal. It falls steadily during a first upload.",
			query{"waiting", `max(quorate_archive_waiting_bytes{$cluster_wide})`}).without(none),
		graph("Size in the archive", "bytes", "Objects that the newest point needs, and the sealed files that only an archive has. Older points and backups take more space.",
			query{"newest point", `max(quorate_archive_point_bytes{$cluster_wide})`},
			query{"cold", `max(quorate_archive_cold_bytes{$cluster_wide})`}).without(none),
		graph("Unreachable or on hold", "short", "Nodes that cannot reach their archive, and 1 while a restored cluster is on hold. Normal is 0.",
			query{"unreachable from {{instance}}", `max by (instance) (quorate_archive_unreachable{$nodes})`},
			query{"on hold", `max(quorate_restore_on_hold{$nodes})`}).limits(1, 1),
		graph("Losses and forks", "short", "Objects that kept points need and the archive lacks, points with writes that the cluster may lack, and a failed deletion of old points. Normal is 0 for all lines.",
			query{"forks", `max(quorate_archive_forks{$cluster_wide})`},
			query{"missing objects", `max(quorate_archive_missing_objects{$cluster_wide})`},
			query{"collection failed", `max(quorate_archive_collection_failed{$cluster_wide})`}).limits(1, 1).without(none),
		graph("Calls to the archive", "reqps", "Calls by operation, and those of them that failed. A large put or list takes several requests. Normal is that none fails.",
			query{"{{operation}}", `sum by (operation) (rate(quorate_archive_requests_total{$nodes}[$__rate_interval]))`},
			query{"failed", `sum(rate(quorate_archive_request_failures_total{$nodes}[$__rate_interval]))`}),
		graph("Traffic of the archive", "Bps", "Uploads have a peak after each seal. Downloads come from queries over cold days, from days that turn cold, and from restores.",
			query{"uploaded", `sum(rate(quorate_archive_uploaded_bytes_total{$nodes}[$__rate_interval]))`},
			query{"downloaded", `sum(rate(quorate_archive_downloaded_bytes_total{$nodes}[$__rate_interval]))`}),
		graph("Reads of cold days", "cps", "Pieces of archived files that the cache had, and those that were fetched. If repeated queries keep fetching, raise archive.cache_bytes.",
			query{"from the cache", `sum(rate(quorate_archive_cache_hits_total{$nodes}[$__rate_interval]))`},
			query{"fetched", `sum(rate(quorate_archive_cache_misses_total{$nodes}[$__rate_interval]))`}).stack(),
		graph("Cache of cold days", "bytes", "Size of the cache on each node's disk. It is empty after a start, and may grow to archive.cache_bytes.",
			query{"{{instance}}", `sum by (instance) (quorate_archive_cache_bytes{$nodes})`}),
	}}
}
