package interchange

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// deletionMark is the file with which Thanos, Cortex and Mimir mark a block that
// queries ignore and that will soon be deleted.
const deletionMark = "deletion-mark.json"

// thanosMeta is the part of Thanos' section in meta.json that describes a block's
// samples. Cortex and Mimir write it, too.
type thanosMeta struct {
	// Labels are the external labels of the block's Prometheus. The series do not
	// contain them.
	Labels     map[string]string `json:"labels"`
	Downsample struct {
		// Resolution (ms) is 0 for a block with raw samples.
		Resolution int64 `json:"resolution"`
	} `json:"downsample"`
	// Extensions have any form that their writer likes.
	Extensions json.RawMessage `json:"extensions"`
}

// shard is one of the parts into which a compactor has split the series of its sources.
type shard struct{ index, of int }

// shard returns a block's shard of Mimir or partition of Cortex. A whole block is the only one of 1.
func (m *thanosMeta) shard() (s shard) {
	if _, err := fmt.Sscanf(m.Labels["__compactor_shard_id__"], "%d_of_%d", &s.index, &s.of); err == nil {
		return s
	}
	var cortex struct {
		Partition struct {
			ID    int `json:"partition_id"`
			Count int `json:"partition_count"`
		} `json:"partition_info"`
	}
	if json.Unmarshal(m.Extensions, &cortex) == nil && cortex.Partition.Count > 1 {
		return shard{cortex.Partition.ID, cortex.Partition.Count}
	}
	return shard{of: 1}
}

// sameSeries reports whether two blocks have the same part of their sources' series.
func (m *thanosMeta) sameSeries(other *thanosMeta) bool {
	return m.shard() == other.shard() && maps.Equal(m.internal(), other.internal())
}

// downsampled returns the resolution of a block that has aggregates instead of samples,
// and 0 for all others.
func (m *thanosMeta) downsampled() time.Duration {
	return time.Duration(m.Downsample.Resolution) * time.Millisecond
}

// isInternal reports whether a store uses a label to organize its blocks. Such labels
// are never added to series.
func isInternal(name string) bool { return strings.HasPrefix(name, "__") }

// internal returns the labels with which a store organizes its blocks.
func (m *thanosMeta) internal() map[string]string {
	of := maps.Clone(m.Labels)
	maps.DeleteFunc(of, func(name, _ string) bool { return !isInternal(name) })
	return of
}

// ExternalLabels selects the external labels of a block that are added to its series.
// The zero value selects all.
type ExternalLabels struct {
	// Only, unless nil, lists the labels to add.
	Only []string
	// Replica lists labels that are left out although blocks differ in them, because
	// those blocks are copies of the same series.
	Replica []string
	// Added are more external labels, for blocks that do not have them: the blocks of a
	// Prometheus have none, although it sends them by remote write.
	Added map[string]string
}

// split returns the external labels that are added to a block's series, and those that
// are left out although they distinguish its series from others.
func (e *ExternalLabels) split(of map[string]string) (taken, left map[string]string) {
	taken, left = map[string]string{}, map[string]string{}
	for name, value := range of {
		switch {
		case value == "" || slices.Contains(e.Replica, name):
		case isInternal(name):
			// The shards of a compactor have different series, but different tenants
			// may have the same ones.
			if name == "__org_id__" {
				left[name] = value
			}
		case e.Only != nil && !slices.Contains(e.Only, name):
			left[name] = value
		default:
			taken[name] = value
		}
	}
	return taken, left
}

// assign sets the external labels of each block's series. It returns an error if blocks
// would be merged although they differ in a label.
func (e *ExternalLabels) assign(blocks []blockDir) error {
	var first map[string]string
	for i := range blocks {
		taken, left := e.split(blocks[i].thanos.Labels)
		for name, value := range e.Added {
			if taken[name] == "" {
				taken[name] = value
			}
		}
		blocks[i].external = labels.FromMap(taken)
		if i == 0 {
			first = left
		}
		for _, of := range []map[string]string{first, left} {
			for name := range of {
				if first[name] != left[name] {
					return fmt.Errorf("blocks %s and %s would be merged, but differ in the external label %s (%q and %q): take it with --external-labels, name it with --replica-label if they are copies of the same series, or import them one by one to different tenants",
						blocks[0].dir, blocks[i].dir, name, first[name], left[name])
				}
			}
		}
	}
	return nil
}

// extended adds a block's external labels to those of a series. A series' own label
// takes precedence, as in Prometheus' remote write.
func extended(lset, external labels.Labels, builder *labels.Builder) labels.Labels {
	if external.IsEmpty() {
		return lset
	}
	builder.Reset(lset)
	external.Range(func(l labels.Label) {
		if !lset.Has(l.Name) {
			builder.Set(l.Name, l.Value)
		}
	})
	return builder.Labels()
}

// beforeExtension converts selectors for series with external labels into selectors for
// the block, whose index does not have these labels.
func beforeExtension(selectors [][]*labels.Matcher, external labels.Labels) [][]*labels.Matcher {
	var all [][]*labels.Matcher
	for _, matchers := range selectors {
		found := [][]*labels.Matcher{nil}
		for _, m := range matchers {
			value := external.Get(m.Name)
			switch {
			case value == "":
				found = each(found, m)
			case m.Matches(value):
				// Series whose own label matches, and series without that label.
				found = slices.Concat(each(found, m), each(found, labels.MustNewMatcher(labels.MatchEqual, m.Name, "")))
			default:
				found = each(found, m, labels.MustNewMatcher(labels.MatchNotEqual, m.Name, ""))
			}
		}
		all = append(all, found...)
	}
	return all
}

// each adds matchers to each selector.
func each(selectors [][]*labels.Matcher, more ...*labels.Matcher) [][]*labels.Matcher {
	longer := make([][]*labels.Matcher, len(selectors))
	for i, matchers := range selectors {
		longer[i] = slices.Concat(matchers, more)
	}
	return longer
}
