package main

func tenants() board {
	perTenant := func(title, unit, about, expr string) panel {
		return graph(title, unit, about+" The line without a name is the sum of the tenants after the first 200.", query{"{{tenant}}", expr})
	}
	return board{uid: "quorate-tenants", title: "Quorate / Tenants", about: "What each tenant writes, reads and costs.", tenants: true, rows: []row{
		{"Writes", []panel{
			perTenant("Samples stored", "cps", "Samples that each tenant writes.",
				`sum by (tenant) (rate(quorate_tenant_written_samples_total{$nodes, tenant=~"$tenant"}[$__rate_interval]))`).stack(),
			perTenant("Samples rejected", "cps", "Samples that were over a limit or invalid. Normal is 0. quorate ctl tenants describe TENANT shows the limits.",
				`sum by (tenant) (rate(quorate_tenant_refused_samples_total{$nodes, tenant=~"$tenant"}[$__rate_interval]))`).stack(),
			perTenant("Active series", "short", "Series with a sample in the last 20 minutes. A sudden rise comes from a new label with many values.",
				`sum by (tenant) (quorate_tenant_active_series{$nodes, tenant=~"$tenant"})`).stack(),
		}},
		{"Queries", []panel{
			perTenant("Queries", "reqps", "PromQL queries of each tenant.",
				`sum by (tenant) (rate(quorate_tenant_queries_total{$nodes, tenant=~"$tenant"}[$__rate_interval]))`).stack(),
			perTenant("Load", "short", "Queries that run at the same time, on average. Compare it with query.concurrency of all nodes.",
				`sum by (tenant) (rate(quorate_tenant_query_seconds_total{$nodes, tenant=~"$tenant"}[$__rate_interval]))`).stack(),
			perTenant("Samples read", "cps", "Samples that the queries read.",
				`sum by (tenant) (rate(quorate_tenant_query_samples_total{$nodes, tenant=~"$tenant"}[$__rate_interval]))`).stack(),
		}},
		{"Storage", []panel{
			perTenant("Memory", "bytes", "Memory of samples that are not in a file yet, roughly.",
				`sum by (tenant) (quorate_tenant_memory_bytes{$nodes, tenant=~"$tenant"})`).stack(),
			perTenant("Disk space", "bytes", "Size of the samples in files, with all replicas, roughly.",
				`sum by (tenant) (quorate_tenant_disk_bytes{$nodes, tenant=~"$tenant"})`).stack(),
		}},
	}}
}
