package reader

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate/internal/model/labelorder"
	"github.com/quorate/quorate/internal/model/queryctx"
	"github.com/quorate/quorate/internal/model/wire"
)

type exemplarQuerier struct {
	ctx    context.Context //nolint:containedctx // storage.ExemplarQuerier's Select takes none
	reader *Reader
	of     reading
	// warnings are the warnings of the last result.
	warnings annotations.Annotations
}

// Warnings returns the warnings, once Select has returned.
func (q *exemplarQuerier) Warnings() annotations.Annotations { return q.warnings }

// Select returns the exemplars of [start, end] (ms) of the series that match
// any of the matcher sets, sorted by labels, then time.
func (q *exemplarQuerier) Select(start, end int64, matchers ...[]*labels.Matcher) ([]exemplar.QueryResult, error) {
	pinned, err := q.reader.pin(q.ctx, q.of, start, end)
	if err != nil {
		return nil, err
	}
	defer pinned.release()
	var all []exemplar.QueryResult
	for i := range pinned.shards {
		shard := &pinned.shards[i]
		for _, l := range shard.layers() {
			found, err := l.Exemplars(q.ctx, q.of.tenant, max(start, shard.oldest), end, shard.shown.rewrite(matchers...))
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	q.warnings = pinned.warnings
	return mergeExemplars(all), nil
}

// mergeExemplars merges the exemplars of each series in order of time. It removes
// duplicates, because both layers of a shard may have received the same exemplar. The
// result is sorted by labels.
func mergeExemplars(all []exemplar.QueryResult) []exemplar.QueryResult {
	labelorder.Sort(all, func(r *exemplar.QueryResult) labels.Labels { return r.SeriesLabels })
	merged := all[:0]
	for _, one := range all {
		n := len(merged)
		if n == 0 || !labels.Equal(merged[n-1].SeriesLabels, one.SeriesLabels) {
			merged = append(merged, one)
			continue
		}
		list := slices.Concat(merged[n-1].Exemplars, one.Exemplars)
		slices.SortStableFunc(list, func(a, b exemplar.Exemplar) int { return cmp.Compare(a.Ts, b.Ts) })
		merged[n-1].Exemplars = slices.CompactFunc(list, func(a, b exemplar.Exemplar) bool {
			return a.Ts == b.Ts && math.Float64bits(a.Value) == math.Float64bits(b.Value) && labels.Equal(a.Labels, b.Labels)
		})
	}
	return merged
}

// metadata returns all entries of each family, the newest first.
func (r *Reader) metadata(ctx context.Context, of reading, family string) (map[string][]metadata.Metadata, annotations.Annotations, error) {
	mint, maxt := r.recently()
	pinned, err := r.pin(ctx, of, mint, maxt)
	if err != nil {
		return nil, nil, err
	}
	defer pinned.release()
	layers, err := (&querier{pinned: pinned, tenant: of.tenant, reader: r, mint: mint, maxt: maxt}).metadata(ctx, family)
	if err != nil {
		return nil, nil, err
	}
	return mergeMetadata(layers, family), pinned.warnings, nil
}

// mergeMetadata returns the different entries of a family, or of all, in some layers. The newest is first.
func mergeMetadata(layers []map[string]metadata.Metadata, family string) map[string][]metadata.Metadata {
	type variant struct {
		family string
		metadata.Metadata
	}
	families := 0
	for _, found := range layers {
		families = max(families, len(found)/2) // each is stored under two names
	}
	all, variants := make(map[string][]metadata.Metadata, families), make([]variant, 0, families)
	for _, found := range layers { // later buckets, and later layers, know better
		for name, m := range found {
			stored := wire.Metadata{Family: name, Type: string(m.Type), Unit: m.Unit, Help: m.Help}
			if plain, ok := stored.OfEntry(); ok {
				variants = append(variants, variant{plain.Family, m})
			} else if family == "" || name == family {
				all[name] = []metadata.Metadata{m}
			}
		}
	}
	variants = slices.DeleteFunc(variants, func(v variant) bool {
		known := all[v.family]
		return len(known) == 0 || known[0] == v.Metadata
	})
	slices.SortFunc(variants, func(a, b variant) int {
		return cmp.Or(cmp.Compare(a.family, b.family), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Unit, b.Unit), cmp.Compare(a.Help, b.Help))
	})
	for _, v := range slices.Compact(variants) {
		all[v.family] = append(all[v.family], v.Metadata)
	}
	return all
}

// metadata returns the stored metadata of each layer, oldest first. It leaves out the families
// whose series are all hidden or deleted.
func (q *querier) metadata(ctx context.Context, family string) (layers []map[string]metadata.Metadata, _ error) {
	record, _, err := q.reader.meta.TenantMap(ctx, q.tenant)
	if err != nil {
		return nil, err
	}
	shownFamilies, err := q.shownFamilies(ctx, record.DeletionBucket)
	if err != nil {
		return nil, err
	}
	for _, s := range q.pinned.shards {
		for _, l := range s.layers() {
			found, err := l.Metadata(ctx, q.tenant, family)
			if err == nil {
				err = queryctx.Reserve(ctx, bytesOfMetadata(found))
			}
			if err != nil {
				return nil, err
			}
			if s.mayLackSeries(record.DeletionBucket) {
				found = maps.Clone(found)
				maps.DeleteFunc(found, func(name string, m metadata.Metadata) bool {
					stored := wire.Metadata{Family: name, Type: string(m.Type), Unit: m.Unit, Help: m.Help}
					_, isEntry := stored.OfEntry() // it counts only if its family does
					return !isEntry && !shownFamilies[name]
				})
			}
			layers = append(layers, found)
		}
	}
	return layers, nil
}

// bytesOfMetadata returns the memory of a layer's metadata, with their places in the maps that merge them.
func bytesOfMetadata(all map[string]metadata.Metadata) (bytes int) {
	const entryBytes = 256
	for name, m := range all {
		bytes += entryBytes + len(name) + len(m.Help) + len(m.Unit)
	}
	return bytes
}
