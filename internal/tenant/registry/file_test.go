package registry

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate"
)

func TestAFileWithFaultsNamesEach(t *testing.T) {
	_, err := ParseFile("t.yaml", []byte(`
limits: {ingestion_rate: fast, ingestion_rat: 1}
policies: {year: {retention: long}, month: {span: 1d, colour: red}}
tenants:
  a/b: {}
  c: {retention: 7, limits: {max_label_names_per_series: -1}}
  d:
overrides:
  d: {ingestion_rate: 1}
`))
	if quorate.KindOf(err) != quorate.Invalid {
		t.Fatalf("the file was read: %v", err)
	}
	for _, want := range []string{
		`t.yaml:2: limits: ingestion_rate: "fast" is not a number`, `t.yaml:2: limits: "ingestion_rat" is not a limit`,
		`t.yaml:3: policies.year: retention: "long" is not a duration`, "t.yaml:3: policies.month: buckets.colour is not a setting",
		"t.yaml:5: tenants.a/b:", "t.yaml:6: tenants.c.retention:", "t.yaml:6: tenants.c.limits: max_label_names_per_series: -1",
		"t.yaml:9: overrides.d: the tenant is in the section tenants, too",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not name %q:\n%v", want, err)
		}
	}
}

// An operator knows the file and the documentation, but not Go.
func TestAWrongStructureIsExplainedWithoutGo(t *testing.T) {
	ofGo := regexp.MustCompile(`!!|map\[|interface|\bstring\b|struct|tenants\.document|unmarshal|json`)
	for content, want := range map[string]string{
		"tenant: {a: {}}":                                        "t.yaml:1: tenant: is not a key of this section; known are limits, policies, tenants, overrides",
		"- a":                                                    "t.yaml:1: is not a list of `name: value` lines",
		"limits: 5":                                              "t.yaml:1: limits: is not a list of `name: value` lines",
		"\nlimits: [ingestion_rate]":                             "t.yaml:2: limits: is not a list of `name: value` lines",
		"limits: {ingestion_rate: {a: 1}}":                       "t.yaml:1: limits: ingestion_rate: {\"a\":1} is not a number",
		"policies: {year: 1y}":                                   "t.yaml:1: policies.year: is not a list of `name: value` lines",
		"policies: {year: {retention: [1y]}}":                    "t.yaml:1: policies.year.retention: is a list or a section, and must be one value",
		"tenants: [a]":                                           "t.yaml:1: tenants: is not a list of `name: value` lines",
		"tenants:\n  a: year":                                    "t.yaml:2: tenants.a: is not a list of `name: value` lines",
		"tenants:\n  a: {polcy: year}":                           "t.yaml:2: tenants.a.polcy: is not a key of this section; known are policy, retention, limits",
		"tenants:\n  a: {policy: {b: c}}":                        "t.yaml:2: tenants.a.policy: is a list or a section, and must be one value",
		"tenants:\n  a: {}\n  b: {}\n  a: {}":                    `t.yaml:4: tenants.a: the key is set twice, first on line 2`,
		"tenants: {[a]: {}}":                                     "t.yaml:1: tenants: has a key that is a list or a section",
		"overrides: {a: {<<: 5}}":                                "t.yaml:1: overrides.a: ",
		"overrides: {a: {ingestion_rat: 5}}":                     `t.yaml:1: overrides.a: "ingestion_rat" is not a limit; did you mean ingestion_rate?`,
		"overrides: {a: {Request-Rate: 5}}":                      `t.yaml:1: overrides.a: "Request-Rate" is not a limit; did you mean request_rate?`,
		"overrides: {a: {compactor_block_retention_period: 5d}}": `t.yaml:1: overrides.a: "compactor_block_retention_period" is not a limit; did you mean compactor_blocks_`,
		"overrides: {a: {request_rate: 5,000}}":                  `t.yaml:1: overrides.a: "000" is not a limit`,
		"overrides: {a: {retention: 5d}}":                        "t.yaml:1: overrides.a.retention: is a key of the section tenants",
		"overrides:\n a:\n  cache_b:\n   request_rate: 5":        "t.yaml:3: overrides.a.cache_b: is not a limit, but has the limit request_rate",
		"limits: {max_series: 5}":                                `t.yaml:1: limits: "max_series" is not a limit; known are`,
		"overrides: {a: 5}":                                      "t.yaml:1: overrides.a: is not a list of `name: value` lines",
		"limits: {drop_labels: a}":                               `t.yaml:1: limits: drop_labels: "a" is not a list of texts`,
		"tenants:\n\ta: {}":                                      "t.yaml:2: the line begins with a tab",
		"tenants: {}\n# Z\xfcrich":                               "t.yaml:2: is not UTF-8",
		"a\x00:\x00":                                             "t.yaml:1: is not UTF-8",
		"\xff\xfea\x00:\x00\n\x00\t\x00b\x00:\x00":               "t.yaml:2: the line begins with a tab",
		"tenants: {}\n\x1a":                                      "t.yaml:2: has a control character",
		"tenants: {}\n\ufefflimits: {}":                          "t.yaml:2: has an invisible character",
		"```yaml\ntenants: {}\n```":                              "t.yaml:1: is a code fence",
		"tenants: {a: {":                                         "t.yaml:1: did not find expected",
	} {
		_, err := ParseFile("t.yaml", []byte(content))
		if err == nil || !strings.HasPrefix(err.Error(), want) || ofGo.MatchString(err.Error()) {
			t.Errorf("%q: %v; want %q", content, err, want)
		}
	}
}

func TestAFileIsReadAsPeopleSaveIt(t *testing.T) {
	for name, content := range map[string]string{
		"empty":                 "",
		"only comments":         "# nothing yet\n",
		"a byte order mark":     "\ufefftenants: {a: {}}\n",
		"Windows line ends":     "tenants:\r\n  a: {}\r\n",
		"a last separator":      "tenants: {a: {}}\n---\n",
		"a name alone":          "tenants:\n  a:\n",
		"a section alone":       "tenants:\nlimits:\n",
		"Mimir's other section": "overrides: {a: {ingestion_rate: 1}}\ningester_limits: {max_tenants: 5}\n",
	} {
		if f, err := ParseFile("t.yaml", []byte(content)); err != nil || len(f.Tenants) > 1 || f.Limits != nil {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
	}
}

func TestTheNameOfATenantIsAText(t *testing.T) {
	f, err := ParseFile("t.yaml", []byte("overrides: {null: {}, 007: {}, 1.10: {}, true: {}}"))
	if names := fmt.Sprint(slices.Sorted(maps.Keys(f.Tenants))); err != nil || names != "[007 1.10 null true]" {
		t.Errorf("the tenants are %s: %v", names, err)
	}
}

// The names are those of Mimir's validation.Limits, up to version 3, that Quorate lacks and that have
// no prefix of a whole part, such as ruler_.
func TestEveryOverrideOfMimirLoads(t *testing.T) {
	names := strings.Fields(`blocked_requests early_head_compaction_min_estimated_series_reduction_percentage
		early_head_compaction_owned_series_threshold enable_delayed_name_removal enabled_promql_extended_range_selectors forwarding_drop_older_than
		forwarding_endpoint forwarding_rules ha_tracker_sample_failover_timeout ha_tracker_update_timeout ha_tracker_update_timeout_jitter_max
		ignore_ooo_exemplars ingestion_artificial_delay ingestion_burst_factor label_value_length_over_limit_strategy labels_query_optimizer_enabled
		limited_queries max_active_series_per_user max_cost_attribution_cardinality max_estimated_fetched_chunks_per_query_multiplier
		max_exemplars_per_series_per_request max_fetched_chunks_per_query max_global_exemplars_per_user
		max_label_names_limit max_label_names_per_info_series max_label_values_limit max_labels_query_length max_native_histogram_buckets
		max_partial_query_length max_query_length max_series_query_limit name_validation_scheme native_histograms_ingestion_enabled
		otel_convert_histograms_to_nhcb otel_created_timestamp_zero_ingestion_enabled otel_keep_identifying_resource_attributes
		otel_label_name_preserve_multiple_underscores otel_label_name_underscore_sanitization otel_metric_suffixes_enabled otel_native_delta_ingestion
		otel_promote_scope_metadata otel_translation_strategy prom2_range_compat promote_otel_resource_attributes
		reduce_native_histogram_over_max_buckets subquery_spin_off_enabled`)
	content := "overrides:\n  a:\n    ingestion_rate: 5\n    enabled_promql_experimental_functions: ''\n    compactor_blocks_retention_period: 0\n"
	for i, name := range names {
		content += "    " + name + ": " + []string{"1", "[{pattern: up}]", "{a: b}", ""}[i%4] + "\n"
	}
	f, err := ParseFile("t.yaml", []byte(content))
	if got := fmt.Sprint(f.Tenants["a"]); err != nil || got != `{ 0 [{enabled_promql_experimental_functions ""} {ingestion_rate 5}]}` || !slices.Equal(f.Ignored, names) {
		t.Errorf("the tenant is %s, and %v are ignored: %v", got, f.Ignored, err)
	}
}

// Files of Mimir's overrides share values by anchors.
func TestAFileMayShareValues(t *testing.T) {
	f, err := ParseFile("t.yaml", []byte(`
overrides:
  small: &small {ingestion_rate: 10, request_rate: 5, compactor_blocks_retention_period: 7d}
  same: *small
  faster: {<<: *small, ingestion_rate: 20}
`))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"small":  "{ 7d [{ingestion_rate 10} {request_rate 5}]}",
		"same":   "{ 7d [{ingestion_rate 10} {request_rate 5}]}",
		"faster": "{ 7d [{ingestion_rate 20} {request_rate 5}]}",
	} {
		if got := fmt.Sprint(f.Tenants[name]); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
	if names := slices.Sorted(maps.Keys(f.Tenants)); len(names) != 3 {
		t.Errorf("the tenants are %v", names)
	}
}

func TestAFileThatCannotBeReadIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "t.yaml")
	if _, err := ReadFile(path); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(path, make([]byte, maxFileBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFile(path); quorate.KindOf(err) != quorate.TooLarge || !strings.Contains(err.Error(), path) {
		t.Errorf("a large file: %v", err)
	}
}
