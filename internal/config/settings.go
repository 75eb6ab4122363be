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
		{"node_name", "The node's name in the cluster. Its identity is this name and a number stored in the data directory.",
			textValue{&c.NodeName, "name", "1 to 63 letters, digits, `-`, `_` and `.`, a letter or digit first", checkNodeName}},
		{"data_dir", "The directory for all data; the first start creates it. A relative path starts at the working directory.",
			textValue{&c.DataDir, "path", "not empty", checkNotEmpty}},
		{"memory_bytes", "The memory limit of the process. 0 means GOMEMLIMIT, or else nine tenths of the machine's or container's memory. If `write.max_in_flight_bytes`, `query.max_memory_bytes`, `query.max_remote_bytes`, `query.result_cache_bytes`, `flush.max_total_memcache_bytes` and `storage.page_cache_bytes` total more than three quarters of it, those at their default are reduced. Writes and queries then borrow each other's unused memory, up to their defaults. Series may take three fifths, at the expense of queries; [further series are rejected](sizing.md#when-series-do-not-fit) (400).",
			bytesValue{&c.MemoryBytes, 0, 64 * 1024 * GiB}},
		{"alerting", "The Alertmanagers with TLS, authorization, relabelling and discovery, [as in Prometheus](rules.md#notifications). Give all nodes the same section.",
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
		setting{"log.level", "The least severe messages that are logged.",
			live{choiceValue{&c.Log.Level, []string{"debug", "info", "warn", "error"}}}},
		setting{"log.format", "The format of log messages on standard error: logfmt text, or one JSON object per line.",
			choiceValue{&c.Log.Format, []string{"text", "json"}}},
	)
}

func listenerSettings(c *Config) []setting {
	return []setting{
		{"http.listen", "The address for writes, queries, probes and metrics. Port 0 picks a free port. An address that is not loopback needs `access.required`, `http.web_config_file` with authentication, or `http.allow_insecure`.",
			textValue{&c.HTTP.Listen, "address", "`host:port`", checkAddress}},
		{"http.allow_insecure", "Allows an address that is not loopback without authentication. Everyone who reaches it can read and write all data.",
			boolValue{&c.HTTP.AllowInsecure}},
		{"http.web_config_file", "Prometheus' web configuration file (exporter-toolkit) for TLS and basic authentication; empty for plain HTTP. A relative path starts at the working directory.",
			textValue{&c.HTTP.WebConfigFile, "path", "a valid web configuration, or empty", checkWebConfigFile}},
		{"http.enable_admin_api", "Serves all [admin endpoints](#admin-endpoints) on `http.listen`: to tokens with the scope `admin`, and to every accepted client without a token. `admin.listen` always serves them.",
			boolValue{&c.HTTP.EnableAdminAPI}},
		{"http.allowed_hosts", "The allowed `Host` headers, without ports; `*.example.com` allows all subdomains. Other names are rejected (403), also for writes, which protects against DNS rebinding. IP addresses and `localhost` are always allowed. Empty allows every name.",
			list{textValue{&c.HTTP.AllowedHosts, "names", "`name,name,…`, or empty", checkHosts}}},
		{"http.authenticate_probes", "Requires a token or a password for `/-/healthy`, `/-/ready`, `/ready`, `/ping` and `/health` too, if other requests need one.",
			boolValue{&c.HTTP.AuthenticateProbes}},
		{"http.cors_origin", "The origins whose web pages may query. It must match the whole origin, such as `https://.*\\.example\\.com`. The default allows all, as in Prometheus; `none` allows none.",
			textValue{&c.HTTP.CORSOrigin, "regexp", "a regular expression", checkRegexp}},
		{"http.console", "Serves the [web console](console.md) below `/ui/`, and sends browsers that open `/` there.",
			boolValue{&c.HTTP.Console}},
		{"admin.listen", "The address for the admin endpoints (`/api/v1/admin/…`) and profiles (`/debug/pprof/`). They need no authentication. Port 0 picks a free port.",
			textValue{&c.Admin.Listen, "address", "`host:port` on loopback", checkLoopback}},
		{"admin.allowed_hosts", "Host names for `admin.listen`, such as a container's or a proxy's, written as in `http.allowed_hosts`. IP addresses and `localhost` are always allowed; other names are rejected (403).",
			list{textValue{&c.Admin.AllowedHosts, "names", "`name,name,…`, or empty", checkHosts}}},
		{"multi_tenancy.enabled", "Requires every request to name its tenant. While this is false, all requests belong to the tenant `anonymous`, and the header is ignored.",
			boolValue{&c.MultiTenancy.Enabled}},
		{"multi_tenancy.header", "The request header that names the tenant.",
			textValue{&c.MultiTenancy.Header, "header name", "a valid HTTP header name", checkHeaderName}},
		{"multi_tenancy.create_tenants", "Creates a tenant at its first write. While this is false, writes to unknown tenants are rejected (404).",
			live{boolValue{&c.MultiTenancy.CreateTenants}}},
		{"multi_tenancy.tenants_file", "A YAML file that declares [tenants, policies and limits](tenants.md#a-file-for-all-of-it). Only the metadata leader's file counts, so give all nodes the same one.",
			live{textValue{&c.MultiTenancy.TenantsFile, "path", "a path, or empty", func(string) error { return nil }}}},
	}
}

func otlpSettings(o *OTLP) []setting {
	anyName := func(string) error { return nil }
	return []setting{
		{"otlp.promote_resource_attributes", "The resource attributes that become labels of all series, such as `k8s.namespace.name,k8s.pod.name`. The others are labels of `target_info` only. See [otlp.md](otlp.md).",
			list{textValue{&o.PromoteResourceAttributes, "names", "`name,name,…`, or empty", anyName}}},
		{"otlp.promote_all_resource_attributes", "Makes all resource attributes labels of all series. An attribute that changes begins new series.",
			boolValue{&o.PromoteAllResourceAttributes}},
		{"otlp.ignore_resource_attributes", "The resource attributes that `otlp.promote_all_resource_attributes` leaves out.",
			list{textValue{&o.IgnoreResourceAttributes, "names", "`name,name,…`, or empty", anyName}}},
		{"otlp.keep_identifying_resource_attributes", "Keeps `service.name`, `service.namespace` and `service.instance.id` as labels of `target_info`, beside `job` and `instance`.",
			boolValue{&o.KeepIdentifyingResourceAttributes}},
		{"otlp.translation_strategy", "Whether characters other than letters, digits and `_` are replaced in names, and whether units and types are appended, as in Prometheus.",
			textValue{&o.TranslationStrategy, "word", "`" + strings.Join(translationStrategies(), "`, `") + "`", checkTranslationStrategy}},
		{"otlp.convert_histograms_to_nhcb", "Stores explicit histograms as native ones with custom buckets, each in one series.",
			boolValue{&o.ConvertHistogramsToNHCB}},
		{"otlp.promote_scope_metadata", "Makes the name, version, schema URL and attributes of the instrumentation scope labels of all series.",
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
		{"ruler.directory", "A directory of [rule files](rules.md#rules-from-files), which are read again when they change. With multi-tenancy, it has a subdirectory for each tenant. Give all nodes the same files.",
			textValue{&r.Directory, "path", "a path, or empty", anyText}},
		{"ruler.alertmanager_url", "The Alertmanagers; each gets all notifications. A URL may have a path, and a user with a password. With multi-tenancy, a header names the tenant. They are added to those of `alerting`.",
			urlsValue{textValue{&r.AlertmanagerURL, "URLs", "`http://host:port,…`, or empty", checkURLs}}},
		{"ruler.external_labels", "Labels for `$externalLabels` in templates. They are added to all notifications that lack them, but not to stored results. In a file they may be written as in Prometheus: `{cluster: eu}`. Give all nodes the same ones.",
			labelsValue{textValue{&r.ExternalLabels, "labels", "`name=value,…`, or empty", checkLabels}}},
		{"ruler.external_url", "The server's public URL, for links in notifications and for `$externalURL` in templates.",
			textValue{&r.ExternalURL, "URL", "`http://host:port/path`, or empty", checkURL}},
		{"ruler.tenant_label", "The label that names the tenant in all notifications. It replaces an alert's own label of that name. Set it if several tenants have alerting rules.",
			textValue{&r.TenantLabel, "label name", "letters, digits and `_`, or empty", checkTenantLabel}},
	}
}

// checkURLs checks URLs that are separated by commas.
func checkURLs(text string) error {
	for _, one := range Split(text) {
		if err := checkURL(one); err != nil {
			return err
		}
	}
	return nil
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
		{"write.max_wire_bytes", "The maximum size of a write request's body as it is sent (413 above).",
			bytesValue{&w.MaxWireBytes, 64 * KiB, GiB}},
		{"write.max_decoded_bytes", "The maximum size of a write request's body after decompression (413 above). The declared size is checked before memory is allocated. At least `write.max_wire_bytes`.",
			bytesValue{&w.MaxDecodedBytes, 64 * KiB, GiB}},
		{"write.max_in_flight_bytes", "The maximum memory of all write requests together, including the log entries made from them. Requests beyond it get a 503. One request at a time may exceed it, so that every request within the size limits gets through. At least `write.max_decoded_bytes`.",
			bytesValue{&w.MaxInFlightBytes, MiB, 64 * GiB}},
		{"write.max_label_names", "The maximum number of labels of a series, including its name (400 above).",
			countValue{&w.MaxLabelNames, 1, 1000}},
		{"write.max_label_name_bytes", "The maximum length of a label name (400 above).",
			bytesValue{&w.MaxLabelNameBytes, 1, 64 * KiB}},
		{"write.max_label_value_bytes", "The maximum length of a label value (400 above).",
			bytesValue{&w.MaxLabelValueBytes, 1, 64 * KiB}},
		{"write.sort_unsorted_labels", "Sorts unsorted labels, which vmagent, Fluent Bit and others send. While this is false, such series are rejected (400), as the remote-write specification asks.",
			boolValue{&w.SortUnsortedLabels}},
	}
}

func querySettings(q *Query) []setting {
	return []setting{
		{"query.timeout", "The maximum time of a query. After it, the query is cancelled (503).",
			durationValue{&q.Timeout, time.Second, hour}},
		{"query.max_samples", "The maximum number of samples that one part of a query may return, or its fallback hold in memory (422 above).",
			countValue{&q.MaxSamples, 1000, 10_000_000_000}},
		{"query.max_memory_bytes", "The maximum memory of all queries together. It is estimated: a series takes its labels and 8 bytes for each step of its life, or 48 in the answer and in Prometheus' engine. A query that does not fit waits without holding memory. A query over 8 MiB also waits while every processor evaluates another. A query larger than this setting runs alone, or is rejected (422) if `memory_bytes` has no room for it.",
			bytesValue{&q.MaxMemoryBytes, 16 * MiB, 1024 * GiB}},
		{"query.lookback", "How far an instant selector looks back for a series' newest sample.",
			durationValue{&q.Lookback, time.Second, day}},
		{"query.concurrency", "The maximum number of queries that run at once; others wait.",
			countValue{&q.Concurrency, 1, 10_000}},
		{"query.max_remote_bytes", "The maximum size of the encoded samples and labels that one query may receive from other nodes (422 above). The query holds them until it ends. Exports and series lists stream, and are exempt. It also limits the results that a node computes for all other nodes together.",
			bytesValue{&q.MaxRemoteBytes, MiB, 64 * GiB}},
		{"query.result_cache_bytes", "The memory of the result cache, with which a reloaded dashboard evaluates only its new steps. Answers are unchanged, except for the last bit of a sum. 0 turns the cache off; `nocache=1` turns it off for one request.",
			bytesValue{&q.ResultCacheBytes, 0, 1024 * GiB}},
		{"query.max_parts", "The maximum number of names, numbers, strings, operators and brackets in an expression (400 above).",
			countValue{&q.MaxParts, 100, 10_000_000}},
		{"query.max_nesting", "The maximum nesting depth of an expression (400 above). Each bracket is a level, and so is each operator in a chain such as `a or b or c`.",
			countValue{&q.MaxNesting, 10, 10_000}},
		{"query.max_regexp_bytes", "The maximum total length of the regular expressions in an expression (400 above). One with repetitions or classes counts twice, with both written out: `x{3}` as `xxxxxx`.",
			bytesValue{&q.MaxRegexpBytes, KiB, 64 * MiB}},
		{"query.max_subquery_steps", "The maximum number of steps of all subqueries of a query together (400 above). `[1d:1m]` has 1440 steps; in a range query, the steps of the query's own range are added.",
			countValue{&q.MaxSubquerySteps, 1000, 1_000_000_000}},
		{"query.max_subquery_samples", "The maximum number of samples of one series that a function may process over a subquery (400 above): the samples of a window times the steps of the query. `quantile_over_time` counts them five times and `mad_over_time` ten times, because they sort them. The limit also bounds how long such a function runs on after its query was cancelled: about a second with the default.",
			countValue{&q.MaxSubquerySamples, 1000, 1_000_000_000_000}},
		{"query.log_slower_than", "Queries that take at least this long are logged with their tenant and samples.",
			durationValue{&q.LogSlowerThan, time.Millisecond, hour}},
		{"query.experimental_functions", "Enables [PromQL's experimental functions](queries.md#experimental-functions), such as `info` and `limitk`. A tenant's limit `enabled_promql_experimental_functions` replaces it.",
			boolValue{&q.ExperimentalFunctions}},
	}
}

// foundsPolicy is appended to the meaning of every setting of the default policy.
const foundsPolicy = " A cluster needs it [on all nodes](cluster.md#retention-and-replication-factor)."

func bucketSettings(b *Buckets) []setting {
	return []setting{
		{"buckets.span", "The time range of one bucket. Buckets start at multiples of it (UTC). Spans below an hour are for tests." + foundsPolicy,
			durationValue{&b.Span, minute, year}},
		{"buckets.shards", "The number of sets over which the series of a new bucket are spread. Existing buckets keep their number." + foundsPolicy,
			countValue{&b.Shards, 1, 1024}},
		{"buckets.replicas", "The replication factor: how many nodes hold each set of a new bucket. A write is acknowledged when a majority of them has it on disk. A cluster with fewer data nodes takes no writes. Use an odd number: an even one survives no more failures than the odd one below it. If the number grows, existing sets get more replicas; if it falls, they keep theirs." + foundsPolicy,
			countValue{&b.Replicas, 1, 9}},
		{"buckets.late_window", "How long a bucket waits for late samples after its end, before it is sealed: verified and written as its final files. While late samples keep arriving, it waits up to twice as long. At most `buckets.span`. Later samples are also accepted, at a higher cost; they are sealed when none has arrived for this time, and later if that happens repeatedly. A past day that was empty waits five minutes at most." + foundsPolicy,
			durationValue{&b.LateWindow, time.Second, year}},
		{"buckets.retention", "The maximum age of samples. Older ones are rejected (400), and a bucket is dropped when all of it is older. At least `buckets.span`. If you raise the retention, dropped buckets accept samples again only after `quorate ctl policies reopen`. If the setting is absent, or the cluster once had more nodes, a longer stored retention stays." + foundsPolicy,
			durationValue{&b.Retention, minute, 100 * year}},
		{"buckets.future_bound", "How far a sample's time may be ahead of the server's clock (400 above). At most `buckets.span`." + foundsPolicy,
			durationValue{&b.FutureBound, time.Second, day}},
		{"buckets.local_for", "How long after its end the nodes keep a sealed bucket. After that it is [cold](backup.md#cold-days): only the archive has it. 0s keeps it on the nodes. If the setting is absent, the stored value stays." + foundsPolicy,
			durationValue{&b.LocalFor, 0, 100 * year}},
	}
}

func storageSettings(c *Config) []setting {
	return []setting{
		{"flush.max_memcache_bytes", "The maximum memory for the unflushed samples of one shard. Above it, they are written to a file. Unless this setting or the next is given, it is at least 384 bytes for each series with such samples.",
			bytesValue{&c.Flush.MaxMemcacheBytes, 64 * KiB, 16 * GiB}},
		{"flush.max_total_memcache_bytes", "The maximum memory for the unflushed samples of all shards together. Above it, the largest shards are flushed. At least `flush.max_memcache_bytes`. Unless one of the two is given, it grows with the series, into half of the [memory that they leave free](sizing.md#when-series-do-not-fit).",
			bytesValue{&c.Flush.MaxTotalMemcacheBytes, 64 * KiB, 256 * GiB}},
		{"flush.max_log_bytes", "The maximum growth of a shard's log before the shard is flushed. It limits how much a restart replays.",
			bytesValue{&c.Flush.MaxLogBytes, 64 * KiB, 64 * GiB}},
		{"flush.max_age", "The maximum age of a shard's oldest unflushed sample before the shard is flushed.",
			durationValue{&c.Flush.MaxAge, time.Second, day}},
		{"flush.shutdown_timeout", "How long a stopping server may flush logs that its next start would have to replay. Only logs of 1 MiB and more are flushed. With 0s, the next start replays them all.",
			durationValue{&c.Flush.ShutdownTimeout, 0, hour}},
		{"storage.page_cache_bytes", "The memory for the pages of blocks that queries read most recently, for all shards together. The system's free memory caches the files as well.",
			bytesValue{&c.Storage.PageCacheBytes, MiB, 1024 * GiB}},
		{"storage.trash_keep", "How long unneeded files stay in `data_dir`/trash before they are deleted: dropped buckets, cold days, and the logs and earlier blocks of sealed ones. The latter go earlier, the oldest first, while they take more than 256 MiB and more than the node's sealed files.",
			durationValue{&c.Storage.TrashKeep, time.Second, year}},
		{"storage.min_free_bytes", "Below this much free space on the file system of `data_dir`, the files in the trash are deleted at once, the oldest first.",
			bytesValue{&c.Storage.MinFreeBytes, 0, 1024 * GiB}},
		{"storage.low_space_bytes", "Below this much free space, the node gets no replica that another node can take, and transfers its leadership to members with more space. 0 turns this off.",
			bytesValue{&c.Storage.LowSpaceBytes, 0, 1024 * GiB}},
		{"storage.full_space_bytes", "Below this much free space, the node rejects writes to the sets that it leads (503). It still stores what it receives as a follower. At most `storage.low_space_bytes`. 0 turns this off.",
			bytesValue{&c.Storage.FullSpaceBytes, 0, 1024 * GiB}},
		{"storage.reserve_space_bytes", "Below this much free space, the node stores nothing more, so that no log fills the disk. At most `storage.full_space_bytes`. 0 turns this off.",
			bytesValue{&c.Storage.ReserveSpaceBytes, 0, 1024 * GiB}},
		{"storage.scrub_bytes_per_second", "How fast the background scrub checks sample files against their hashes. It finds damage while another replica still has the data. 0 turns it off.",
			bytesValue{&c.Storage.ScrubBytesPerSecond, 0, 16 * GiB}},
		{"storage.scrub_every", "The time between the starts of two scrubs of all files.",
			durationValue{&c.Storage.ScrubEvery, time.Second, year}},
		{"storage.compare_every", "How often the replicas of each open set are compared. A shorter time makes each comparison read less, so the cost stays at 1 % of a core. Use the same value on all nodes.",
			durationValue{&c.Storage.CompareEvery, time.Second, time.Hour}},
		{"storage.max_old_sets", "The maximum number of open sets for old samples: shards of past days that had no samples before, and overlays over sealed sets. Above it, the quietest are sealed early. 0 allows one for each MiB of `flush.max_total_memcache_bytes`, up to 1024. The limit is lower if a node has less than 32 MiB of free disk for each. In a cluster, the setting of the metadata leader counts.",
			countValue{&c.Storage.MaxOldSets, 0, 100_000}},
		{"raft.segment_bytes", "The size of one segment file of a set's log. A small log grows in steps of 256 KiB. A busy one keeps a whole spare segment.",
			bytesValue{&c.Raft.SegmentBytes, 64 * KiB, 256 * MiB}},
		{"raft.stall_timeout", "How long a write to a set's log may hang. After that, the process ends if other nodes can lead the set. Otherwise writes get a 503 until the disk answers.",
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
