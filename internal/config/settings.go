package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// setting is one setting of the file.
type setting struct {
	path    string // in the file, with sections joined by dots
	meaning string // one or two sentences, for docs/config.md
	value   value
}

// section returns the path without its last element; empty for a top-level setting.
func (s setting) section() string {
	before, _, found := strings.Cut(s.path, ".")
	if !found {
		return ""
	}
	return before
}

// isList reports whether the setting accepts several values.
func (s setting) isList() bool {
	v := s.value
	if l, ok := v.(live); ok {
		v = l.value
	}
	switch v.(type) {
	case list, urlsValue, labelsValue:
		return true
	}
	return false
}

const (
	minute = time.Minute
	hour   = time.Hour
	day    = 24 * time.Hour
	year   = 365 * day
)

// settings returns all settings bound to their fields in c, in the order of the
// document.
func settings(c *Config) []setting {
	all := []setting{
		{"node_name", "The node's name in the cluster.",
			textValue{&c.NodeName, "name", "1 to 63 letters, digits, `-`, `_` and `.`, a letter or digit first", checkNodeName}},
		{"data_dir", "The directory for all data; the first start creates it.",
			textValue{&c.DataDir, "path", "not empty", checkNotEmpty}},
		{"memory_bytes", "The [memory limit](sizing.md#memory) of the process. 0 means GOMEMLIMIT, or else 90 % of the machine or container, whichever is smaller.",
			bytesValue{&c.MemoryBytes, 0, 64 * 1024 * GiB}},
		{"alerting", "The Alertmanagers, [as in Prometheus](rules.md#notifications).",
			sectionValue{textValue{&c.Alerting, "section", "`alertmanagers` and `alert_relabel_configs`", checkAlerting}}},
	}
	all = append(all, listenerSettings(c)...)
	all = append(all, accessSettings(&c.Access)...)
	all = append(all, clusterSettings(c)...)
	all = append(all, allLive(writeSettings(&c.Write))...)
	all = append(all, allLive(querySettings(&c.Query))...)
	all = append(all, allLive(otlpSettings(&c.OTLP))...)
	all = append(all, rulerSettings(&c.Ruler)...)
	all = append(all, bucketSettings(&c.Buckets)...)
	all = append(all, storageSettings(c)...)
	all = append(all, archiveSettings(&c.Archive, &c.Restore)...)
	return append(all,
		setting{"log.level", "The lowest level that is logged.",
			live{choiceValue{&c.Log.Level, []string{"debug", "info", "warn", "error"}}}},
		setting{"log.format", "The format on standard error; `text` is logfmt.",
			choiceValue{&c.Log.Format, []string{"text", "json"}}},
	)
}

func listenerSettings(c *Config) []setting {
	return []setting{
		{"http.listen", "Serves writes, queries, probes and metrics. Beyond loopback, it needs [authentication](access.md#listeners).",
			textValue{&c.HTTP.Listen, "address", "`host:port`", checkAddress}},
		{"http.allow_insecure", "Allows any `http.listen` without authentication. Whoever reaches it can read and write all data.",
			boolValue{&c.HTTP.AllowInsecure}},
		{"http.web_config_file", "Prometheus' web configuration file, for TLS and passwords.",
			textValue{&c.HTTP.WebConfigFile, "path", "a valid web configuration, or empty", checkWebConfigFile}},
		{"http.enable_admin_api", "Serves the whole [admin API](api.md) on `http.listen`: to `admin` tokens, and to every accepted client without a token.",
			boolValue{&c.HTTP.EnableAdminAPI}},
		{"http.allowed_hosts", "The allowed `Host` names without ports, such as `*.example.com`; others get a 403, or a 503 for a write. IP addresses and `localhost` always pass. Empty allows all, except [on loopback without authentication](access.md#web-pages-and-host-names).",
			list{textValue{&c.HTTP.AllowedHosts, "names", "`name,name,…`, or empty", checkHosts}}},
		{"http.authenticate_probes", "Authenticates [probes](operations.md#probes), `/ping` and `/health` like other requests.",
			boolValue{&c.HTTP.AuthenticateProbes}},
		{"http.cors_origin", "Matches the whole origin of [other sites' pages](access.md#web-pages-and-host-names) that may query; `none` allows none, and `.*` all.",
			textValue{&c.HTTP.CORSOrigin, "regexp", "a regular expression", checkRegexp}},
		{"http.console", "Serves the [web console](console.md).",
			boolValue{&c.HTTP.Console}},
		{"http.shutdown_delay", "How long a stopping node fails `/-/ready` but serves all requests, so that a [load balancer](operations.md#behind-a-load-balancer) can remove it.",
			live{durationValue{&c.HTTP.ShutdownDelay, 0, hour}}},
		{"admin.listen", "Serves the [admin API](api.md) and `/debug/pprof/` without authentication.",
			textValue{&c.Admin.Listen, "address", "`host:port` on loopback", checkLoopback}},
		{"admin.allowed_hosts", "Like `http.allowed_hosts`, but empty allows only IP addresses and `localhost`.",
			list{textValue{&c.Admin.AllowedHosts, "names", "`name,name,…`, or empty", checkHosts}}},
		{"multi_tenancy.enabled", "Requires requests to name their tenant. Each rule file must then be in the subdirectory of its tenant.",
			boolValue{&c.MultiTenancy.Enabled}},
		{"multi_tenancy.header", "The header that names the tenant.",
			textValue{&c.MultiTenancy.Header, "header name", "a valid HTTP header name", checkHeaderName}},
		{"multi_tenancy.default_tenant", "The tenant of [requests without the header](tenants.md#a-default-tenant). If it is empty, they belong to `anonymous`, or get a 401 with `multi_tenancy.enabled`.",
			live{textValue{&c.MultiTenancy.DefaultTenant, "name", "a tenant's name, or empty", checkDefaultTenantName}}},
		{"multi_tenancy.create_tenants", "Creates a tenant at its first write. Otherwise that write gets a 404.",
			live{boolValue{&c.MultiTenancy.CreateTenants}}},
		{"multi_tenancy.tenants_file", "Declares [tenants, policies and limits](tenants.md#a-file-for-all-of-it).",
			live{textValue{&c.MultiTenancy.TenantsFile, "path", "a path, or empty", func(string) error { return nil }}}},
	}
}

func otlpSettings(o *OTLP) []setting {
	anyName := func(string) error { return nil }
	return []setting{
		{"otlp.promote_resource_attributes", "The resource attributes that [become labels](otlp.md#names) of all series.",
			list{textValue{&o.PromoteResourceAttributes, "names", "`name,name,…`, or empty", anyName}}},
		{"otlp.promote_all_resource_attributes", "Promotes all resource attributes.",
			boolValue{&o.PromoteAllResourceAttributes}},
		{"otlp.ignore_resource_attributes", "The exceptions to that.",
			list{textValue{&o.IgnoreResourceAttributes, "names", "`name,name,…`, or empty", anyName}}},
		{"otlp.keep_identifying_resource_attributes", "Keeps `service.name`, `service.namespace` and `service.instance.id` in `target_info`.",
			boolValue{&o.KeepIdentifyingResourceAttributes}},
		{"otlp.translation_strategy", "Whether names are escaped, and get units and types appended.",
			textValue{&o.TranslationStrategy, "word", "`" + strings.Join(translationStrategies(), "`, `") + "`", checkTranslationStrategy}},
		{"otlp.convert_histograms_to_nhcb", "Stores explicit histograms as native ones with custom buckets.",
			boolValue{&o.ConvertHistogramsToNHCB}},
		{"otlp.promote_scope_metadata", "Adds the instrumentation scope as labels.",
			boolValue{&o.PromoteScopeMetadata}},
	}
}

// translationStrategies returns the names that Prometheus has for them.
func translationStrategies() []string {
	return []string{"UnderscoreEscapingWithSuffixes", "UnderscoreEscapingWithoutSuffixes", "NoUTF8EscapingWithSuffixes", "NoTranslation"}
}

func checkTranslationStrategy(name string) error {
	if slices.Contains(translationStrategies(), name) {
		return nil
	}
	return fmt.Errorf("%q is none of %s", name, strings.Join(translationStrategies(), ", "))
}

func rulerSettings(r *Ruler) []setting {
	return []setting{
		{"ruler.directory", "A directory of [rule files](rules.md#rules-from-files).",
			textValue{&r.Directory, "path", "a path, or empty", anyText}},
		{"ruler.alertmanager_url", "Alertmanagers beside those of `alerting`. A URL may have a path, user and password.",
			urlsValue{textValue{&r.AlertmanagerURL, "URLs", "`http://host:port,…`, or empty", listOf(checkURL)}}},
		{"ruler.external_labels", "Labels for [notifications](rules.md#notifications) and `$externalLabels`. A YAML map works too.",
			labelsValue{textValue{&r.ExternalLabels, "labels", "`name=value,…`, or empty", checkLabels}}},
		{"ruler.external_url", "The server's public URL, for [links in notifications](rules.md#links) and `$externalURL`.",
			textValue{&r.ExternalURL, "URL", "`http://host:port/path`, or empty", checkURL}},
		{"ruler.tenant_label", "The label that names the tenant in all notifications. If it is empty, that is `__tenant_id__`, which the tenant `anonymous` does not get.",
			textValue{&r.TenantLabel, "label name", "letters, digits and `_`, or empty", checkTenantLabel}},
	}
}

func checkURL(text string) error {
	if text == "" {
		return nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("it is no URL that begins with http:// or https://")
	}
	return nil
}

func writeSettings(w *Write) []setting {
	return []setting{
		{"write.max_wire_bytes", "Limits a request's body as sent (413).",
			bytesValue{&w.MaxWireBytes, 64 * KiB, GiB}},
		{"write.max_decoded_bytes", "Limits the decompressed body (413). At least `write.max_wire_bytes`.",
			bytesValue{&w.MaxDecodedBytes, 64 * KiB, GiB}},
		{"write.max_in_flight_bytes", "Limits the memory of all writes (503). One request at a time may exceed it. At least `write.max_decoded_bytes`.",
			bytesValue{&w.MaxInFlightBytes, MiB, 64 * GiB}},
		{"write.max_label_names", "Limits a series' labels, including its name (400).",
			countValue{&w.MaxLabelNames, 1, 1000}},
		{"write.max_label_name_bytes", "Limits a label name (400).",
			bytesValue{&w.MaxLabelNameBytes, 1, 64 * KiB}},
		{"write.max_label_value_bytes", "Limits a label value (400).",
			bytesValue{&w.MaxLabelValueBytes, 1, 64 * KiB}},
		{"write.sort_unsorted_labels", "Sorts unsorted labels, which vmagent and others send. Otherwise they get a 400.",
			boolValue{&w.SortUnsortedLabels}},
	}
}

func querySettings(q *Query) []setting {
	return []setting{
		{"query.timeout", "Limits a query's time (503).",
			durationValue{&q.Timeout, time.Second, hour}},
		{"query.max_samples", "Limits the samples that one part of a query returns, or its fallback holds (422).",
			countValue{&q.MaxSamples, 1000, 10_000_000_000}},
		{"query.max_memory_bytes", "The [estimated memory](sizing.md#memory) of all running queries; others wait. A larger query runs alone, or gets a 422 if `memory_bytes` is too small. If absent, it grows with a `memory_bytes` above 4GiB.",
			bytesValue{&q.MaxMemoryBytes, 16 * MiB, 1024 * GiB}},
		{"query.lookback", "How far an instant selector looks back.",
			durationValue{&q.Lookback, time.Second, day}},
		{"query.concurrency", "How many queries run at once; others wait.",
			countValue{&q.Concurrency, 1, 10_000}},
		{"query.max_remote_bytes", "Limits what one query receives from other nodes (422), and the results that a node computes for all others. Exports, series lists and streamed remote reads are exempt.",
			bytesValue{&q.MaxRemoteBytes, MiB, 64 * GiB}},
		{"query.result_cache_bytes", "Caches results, so that a reloaded dashboard evaluates only new steps. A sum's last bit may differ. 0 turns it off.",
			bytesValue{&q.ResultCacheBytes, 0, 1024 * GiB}},
		{"query.max_parts", "Limits the names, literals, operators and brackets of a request's [expressions](limits.md#expressions-and-yaml) (400).",
			countValue{&q.MaxParts, 100, 10_000_000}},
		{"query.max_nesting", "Limits an expression's depth (400). Each bracket and each chained operator is a level.",
			countValue{&q.MaxNesting, 10, 10_000}},
		{"query.max_regexp_bytes", "Limits all regular expressions of a request (400). Those with repetitions or classes are expanded and count twice.",
			bytesValue{&q.MaxRegexpBytes, KiB, 64 * MiB}},
		{"query.max_subquery_steps", "Limits the steps of a query's subqueries together (400). A range query adds its own range.",
			countValue{&q.MaxSubquerySteps, 1000, 1_000_000_000}},
		{"query.max_subquery_samples", "Limits a function over a subquery, which cannot be cancelled within a series: a window's samples times the query's steps (400). `quantile_over_time` counts fivefold, `mad_over_time` tenfold.",
			countValue{&q.MaxSubquerySamples, 1000, 1_000_000_000_000}},
		{"query.log_slower_than", "Logs queries that take this long.",
			durationValue{&q.LogSlowerThan, time.Millisecond, hour}},
		{"query.experimental_functions", "Enables [experimental functions](queries.md#experimental-functions).",
			boolValue{&q.ExperimentalFunctions}},
	}
}

func bucketSettings(b *Buckets) []setting {
	return []setting{
		{"buckets.span", "The length of a bucket. Buckets start at its multiples (UTC). Spans below an hour are for tests.",
			durationValue{&b.Span, minute, year}},
		{"buckets.shards", "The number of sets in a new bucket. `auto` is 1 for a [light load](cluster.md#shards), and otherwise the number of data nodes, but at least 2. If absent, a cluster keeps its stored number.",
			autoCountValue{countValue{&b.Shards, 1, 1024}}},
		{"buckets.replicas", "The replication factor. If absent, a cluster that is [founded by three or more nodes](cluster.md#on-several-machines) gets 3. With fewer data nodes, a cluster takes no writes. An even number survives no more failures than the odd one below it. Existing sets follow a higher number, but not a lower one.",
			countValue{&b.Replicas, 1, 9}},
		{"buckets.late_window", "How long a bucket waits after its end before it is sealed; up to twice as long while [late samples](remote-write.md#out-of-order-and-duplicate-samples) arrive. At most `buckets.span`.",
			durationValue{&b.LateWindow, time.Second, year}},
		{"buckets.retention", "Limits the age of samples (400). A bucket is dropped when all of it is older. At least `buckets.span`. If absent, the stored retention stays, and a new cluster keeps everything. A [doubtful](cluster.md#doubtful-retentions) value shortens nothing.",
			retentionValue{durationValue{&b.Retention, minute, 100 * year}}},
		{"buckets.future_bound", "Limits how far a sample may be ahead of the clock (400). At most `buckets.span`.",
			durationValue{&b.FutureBound, time.Second, day}},
		{"buckets.local_for", "How long after its end a sealed bucket becomes [cold](backup.md#cold-days); 0s means never. If absent, the stored value stays.",
			durationValue{&b.LocalFor, 0, 100 * year}},
	}
}

func storageSettings(c *Config) []setting {
	return []setting{
		{"flush.max_memcache_bytes", "Flushes a set whose unflushed samples exceed this. Unless this or the next setting is given, both [grow with the series](sizing.md#memory).",
			bytesValue{&c.Flush.MaxMemcacheBytes, 64 * KiB, 16 * GiB}},
		{"flush.max_total_memcache_bytes", "Flushes the largest sets when all together exceed this. At least `flush.max_memcache_bytes`.",
			bytesValue{&c.Flush.MaxTotalMemcacheBytes, 64 * KiB, 256 * GiB}},
		{"flush.max_log_bytes", "Flushes a set whose log has grown by this much. Less shortens the start after a crash.",
			bytesValue{&c.Flush.MaxLogBytes, 64 * KiB, 64 * GiB}},
		{"flush.max_age", "Flushes a set whose oldest unflushed sample is this old.",
			durationValue{&c.Flush.MaxAge, time.Second, day}},
		{"flush.shutdown_timeout", "How long a stopping server may flush logs of 1 MiB or more, to shorten its next start.",
			durationValue{&c.Flush.ShutdownTimeout, 0, hour}},
		{"storage.page_cache_bytes", "The memory for recently read pages of blocks, and for what queries derive from labels. If absent, it [grows](sizing.md#how-a-node-divides-its-memory) with a `memory_bytes` above 4GiB.",
			bytesValue{&c.Storage.PageCacheBytes, MiB, 1024 * GiB}},
		{"storage.trash_keep", "How long unneeded files stay in `data_dir`/trash. Logs and blocks left by seals go earlier if they exceed both 256 MiB and the node's sealed files.",
			durationValue{&c.Storage.TrashKeep, time.Second, year}},
		{"storage.min_free_bytes", "With less [free space](failures.md#a-full-disk), the node empties its trash.",
			bytesValue{&c.Storage.MinFreeBytes, 0, 1024 * GiB}},
		{"storage.low_space_bytes", "With less, it avoids new replicas and leadership. 0 turns this off.",
			bytesValue{&c.Storage.LowSpaceBytes, 0, 1024 * GiB}},
		{"storage.full_space_bytes", "With less, its leaders reject writes (503). At most `storage.low_space_bytes`; 0 turns this off.",
			bytesValue{&c.Storage.FullSpaceBytes, 0, 1024 * GiB}},
		{"storage.reserve_space_bytes", "With less, it stores only metadata. At most `storage.full_space_bytes`; 0 turns this off.",
			bytesValue{&c.Storage.ReserveSpaceBytes, 0, 1024 * GiB}},
		{"storage.scrub_bytes_per_second", "How fast the scrub checks files for damage. 0 turns it off.",
			bytesValue{&c.Storage.ScrubBytesPerSecond, 0, 16 * GiB}},
		{"storage.scrub_every", "How often a scrub starts.",
			durationValue{&c.Storage.ScrubEvery, time.Second, year}},
		{"storage.compare_every", "How often open replicas are [compared](failures.md#comparing-replicas).",
			durationValue{&c.Storage.CompareEvery, time.Second, time.Hour}},
		{"storage.max_old_sets", "Limits the open sets for [old samples](import.md#old-samples). 0 allows one per MiB of `flush.max_total_memcache_bytes`, up to 1024. Each also needs 32 MiB of free disk.",
			countValue{&c.Storage.MaxOldSets, 0, 100_000}},
		{"raft.segment_bytes", "The size of a log's segment files. A busy log keeps a spare one.",
			bytesValue{&c.Raft.SegmentBytes, 64 * KiB, 256 * MiB}},
		{"raft.stall_timeout", "How long a log write may hang. Then the process ends if others can lead; otherwise writes get a 503 until the disk answers.",
			durationValue{&c.Raft.StallTimeout, time.Second, time.Hour}},
	}
}

func checkNotEmpty(text string) error {
	if text == "" {
		return errors.New("is empty")
	}
	return nil
}

func checkNodeName(text string) error {
	if len(text) < 1 || len(text) > 63 {
		return fmt.Errorf("%q has %d bytes, not 1 to 63", text, len(text))
	}
	for i, c := range text {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case i > 0 && strings.ContainsRune("-_.", c):
		default:
			return fmt.Errorf("%q has the character %q at offset %d; allowed are letters and digits and, not first, any of -_. too", text, c, i)
		}
	}
	return nil
}

func checkHeaderName(text string) error {
	if !httpguts.ValidHeaderFieldName(text) {
		return fmt.Errorf("%q is not a valid HTTP header name", text)
	}
	return nil
}
