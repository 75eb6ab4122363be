package limits

import (
	"slices"
	"strings"
)

// ignored are prefixes and names of Mimir's overrides for parts that Quorate does not have,
// such as an object store.
var ignored = []string{
	"active_series_", "alertmanager_", "align_queries_with_step", "cache_", "cardinality_", "compactor_", "cost_attribution_", "enforce_metadata_metric_name",
	"ingest_storage_", "ingestion_burst_factor", "ingestion_partitions_tenant_shard_size", "ingestion_tenant_shard_size", "label_names_and_values_", "label_values_max_cardinality_",
	"max_cache_freshness", "max_fetched_chunk", "max_global_exemplars_per_user", "max_global_metadata_per_", "max_metadata_length", "max_query_lookback", "max_partial_query_length", "max_queriers_per_tenant", "max_query_parallelism", "out_of_order_",
	"query_ingesters_within", "query_sharding_", "results_cache_", "ruler_", "s3_sse_", "separate_metrics_group_label", "split_instant_queries_by_interval", "store_gateway_",
}

// HasNoEffect reports whether a name is known as an override of Mimir that means nothing here.
func HasNoEffect(name string) bool {
	return MayBeOfMimir(name) && slices.ContainsFunc(ignored, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// MayBeOfMimir reports whether a name may be an override that only Mimir has. Each of its releases
// adds some, so no list is complete. Any name counts that is not one of ours, nor a misspelling.
func MayBeOfMimir(name string) bool { return isSnakeCase(name) && resembled(name) == "" }

// resembled returns the limit whose name differs least from a name, by at most two characters, or "".
func resembled(name string) string {
	name = strings.ToLower(strings.ReplaceAll(name, "-", "_"))
	best, least := "", 3
	for _, known := range append(Names(), Retention) {
		if max(len(name)-len(known), len(known)-len(name)) >= least {
			continue // a file may have a hundred names for each of a thousand tenants
		}
		if d := editDistance(name, known); d < least {
			best, least = known, d
		}
	}
	return best
}

// editDistance returns the Levenshtein distance in bytes.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
