package limits

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/relabel"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate"
)

// Override is the value of one limit, as JSON. An empty value means that there is none.
type Override struct{ Name, Value string }

// Parse returns the override for a limit with a value in YAML, as a user writes it. The
// error is of kind Invalid and names the limit and its rule.
func Parse(name, value string) (Override, error) {
	var node any
	if err := yaml.Unmarshal([]byte(value), &node); err != nil {
		return Override{}, quorate.Errorf(quorate.Invalid, "%s: %q is not valid YAML: %w", name, value, err)
	}
	return Encode(name, node)
}

// Encode returns the override for a limit with a decoded value. Nil removes the override.
// The error is of kind Invalid and names the limit and its rule.
func Encode(name string, value any) (Override, error) {
	known := find(name)
	if known == nil {
		return Override{}, quorate.Errorf(quorate.Invalid, "%q is not a limit; known are %s", name, strings.Join(Names(), ", "))
	}
	if value == nil {
		return Override{Name: name}, nil
	}
	encoded, err := json.Marshal(value)
	if err != nil { // such as .nan, or a section with a key that is no text
		err = fmt.Errorf("the value is not %s", kindOf(known.field(new(Limits))))
	} else {
		err = known.set(new(Limits), string(encoded))
	}
	if err != nil {
		return Override{}, quorate.Errorf(quorate.Invalid, "%s: %w", name, err)
	}
	return Override{Name: name, Value: string(encoded)}, nil
}

// Names returns the names of all limits, sorted.
func Names() []string {
	names := make([]string, len(all))
	for i, l := range all {
		names[i] = l.name
	}
	slices.Sort(names)
	return names
}

// ignored are prefixes and names of Mimir's overrides for parts that Quorate does not have,
// such as an object store.
var ignored = []string{
	"active_series_", "alertmanager_", "align_queries_with_step", "cache_", "cardinality_", "compactor_", "cost_attribution_", "enforce_metadata_metric_name",
	"ingest_storage_", "ingestion_burst_factor", "ingestion_partitions_tenant_shard_size", "ingestion_tenant_shard_size", "label_names_and_values_", "label_values_max_cardinality_",
	"max_cache_freshness", "max_fetched_chunk", "max_global_exemplars_per_user", "max_global_metadata_per_", "max_metadata_length", "max_query_lookback", "max_partial_query_length", "max_queriers_per_tenant", "max_query_parallelism", "out_of_order_",
	"query_ingesters_within", "query_sharding_", "results_cache_", "ruler_", "s3_sse_", "separate_metrics_group_label", "split_instant_queries_by_interval", "store_gateway_",
}

// HasNoEffect reports whether a name is an override of Mimir that means nothing here.
func HasNoEffect(name string) bool {
	return find(name) == nil && name != Retention && slices.ContainsFunc(ignored, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// isSnakeCase reports whether a name has the form of those of limits and functions.
func isSnakeCase(name string) bool {
	return name != "" && 'a' <= name[0] && name[0] <= 'z' && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
}

// set parses and checks a JSON value.
func (l *limit) set(to *Limits, value string) error {
	field := reflect.ValueOf(l.field(to)).Elem()
	parsed := reflect.New(field.Type())
	// JSON is YAML, and upstream's types decode themselves from YAML with their defaults.
	err := yaml.Unmarshal([]byte(value), parsed.Interface())
	if field.Kind() == reflect.Int && err == nil {
		_, err = strconv.Atoi(value) // YAML would cut 1.5 to 1
	}
	if err != nil {
		if shape := (*yaml.TypeError)(nil); field.Type() == reflect.TypeFor[[]*relabel.Config]() && !errors.As(err, &shape) {
			return fmt.Errorf("%s is not %s: %w", value, kindOf(parsed.Interface()), err)
		}
		return fmt.Errorf("%s is not %s", value, kindOf(parsed.Interface()))
	}
	if d, ok := parsed.Interface().(*model.Duration); ok && *d != 0 && *d < l.least {
		return fmt.Errorf("%s is less than %v", value, l.least)
	}
	if err := check(parsed.Interface()); err != nil {
		return fmt.Errorf("%s: %w", value, err)
	}
	field.Set(parsed.Elem())
	return nil
}

func kindOf(field any) string {
	switch field.(type) {
	case *float64:
		return "a number"
	case *int:
		return "a whole number"
	case *bool:
		return "true or false"
	case *string:
		return "a text"
	case *[]string:
		return "a list of texts"
	case *Functions:
		return "all, none, or names of functions"
	case *model.Duration:
		return "a duration such as 30s, 5m or 1d"
	}
	return "a list of valid relabel configurations"
}

func check(field any) error {
	var number float64
	switch v := field.(type) {
	case *float64:
		number = *v
	case *int:
		number = float64(*v)
	case *string:
		if *v == "" {
			return errors.New("is empty")
		}
	case *[]*relabel.Config:
		for i, c := range *v {
			if c == nil {
				return fmt.Errorf("rule %d is empty", i+1)
			}
			if err := c.Validate(model.UTF8Validation); err != nil {
				return fmt.Errorf("rule %d: %w", i+1, err)
			}
		}
	}
	if !(number >= 0 && number <= 1e15) {
		return errors.New("is not a number from 0 to 10^15")
	}
	return nil
}

// Apply changes the limits by overrides. It ignores names that this binary does not know,
// which a later version may have recorded.
func (l *Limits) Apply(overrides []Override) {
	for _, o := range overrides {
		if known := find(o.Name); known != nil {
			_ = known.set(l, o.Value) // it was checked before it was recorded
		}
	}
}

// rulesOf returns Limits.LabelRules for lists of overrides.
func rulesOf(lists ...[]Override) uint64 {
	rules := make(map[string]string)
	for _, list := range lists {
		for _, o := range list {
			if known := find(o.Name); known != nil && known.labels {
				rules[o.Name] = o.Value
			}
		}
	}
	if len(rules) == 0 {
		return 0
	}
	h := xxhash.New()
	for _, l := range all {
		if value, set := rules[l.name]; set {
			_, _ = fmt.Fprintf(h, "%q %q ", l.name, value)
		}
	}
	return cmp.Or(h.Sum64(), 1)
}
