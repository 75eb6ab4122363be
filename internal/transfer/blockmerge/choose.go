package blockmerge

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// chosen is a block of a tenant that is imported.
type chosen struct {
	*tsdbblock.Block
	naming *naming
	// spans are the times that are read from it: all of a raw block, and of a downsampled one those that no
	// finer block has.
	spans []Span
	// series is the number of its series that may be selected.
	series uint64
}

func spanOf(b *tsdbblock.Block) Span { return Span{b.Meta.MinTime, b.Meta.MaxTime - 1} }

// Why a block is left out, and what its owner can do about it.
const (
	reasonUnfinished  = "it has no meta.json: copy it again, or move it away"
	reasonDownsampled = "it is downsampled, and has aggregates instead of samples: import them with --downsampled, or leave its time out with --from"
	reasonCovered     = "it is downsampled, and finer blocks of other origins have its time"
	reasonMarked      = "it is marked for deletion: give its own path to import it, or leave its time out with --from"
	reasonCompacted   = "it was compacted into another block"
)

// LeftOut is a block that is not imported.
type LeftOut struct {
	*tsdbblock.Block
	Reason string
	// Missed means that it may have selected samples that no imported block has.
	Missed bool
}

// choose divides the blocks of one tenant into those that are read and those that are left out.
func (o *Options) choose(blocks []*chosen) (read []*chosen, left []LeftOut) {
	byResolution := map[time.Duration][]*chosen{}
	for _, b := range blocks {
		if reason := o.unusable(b.Block); reason != "" {
			left = append(left, LeftOut{Block: b.Block, Reason: reason})
			continue
		}
		byResolution[b.Resolution()] = append(byResolution[b.Resolution()], b)
	}
	finer := map[string][]Span{} // by external labels
	for _, resolution := range slices.Sorted(maps.Keys(byResolution)) {
		have, superseded := originsOf(read), supersededBlocks(byResolution[resolution])
		first := len(read)
		for _, b := range byResolution[resolution] {
			b.spans = spanOf(b.Block).without(finer[b.writer()])
			switch {
			case superseded[b]:
				left = append(left, LeftOut{Block: b.Block, Reason: reasonCompacted})
			case resolution > 0 && (len(b.spans) == 0 || have.covers(b.Block)):
				left = append(left, LeftOut{Block: b.Block, Reason: reasonCovered})
			default:
				read = append(read, b)
			}
		}
		for _, b := range read[first:] {
			finer[b.writer()] = append(finer[b.writer()], b.spans...)
		}
		for writer, spans := range finer {
			finer[writer] = joinSpans(spans, 0)
		}
	}
	have := originsOf(read)
	for n := range left {
		left[n].Missed = left[n].Reason != reasonCompacted && o.mayHaveSelected(left[n].Block) && !have.covers(left[n].Block)
	}
	slices.SortStableFunc(read, func(a, b *chosen) int { return compareBlocks(a.Block, b.Block) })
	return read, left
}

func compareBlocks(a, b *tsdbblock.Block) int {
	return cmp.Or(cmp.Compare(a.Meta.MinTime, b.Meta.MinTime), a.Meta.ULID.Compare(b.Meta.ULID))
}

// writer returns the block's external labels, which name the server that has written it.
func (b *chosen) writer() string { return labels.FromMap(b.Labels()).String() }

// unusable returns why a block cannot be read, or nothing.
func (o *Options) unusable(b *tsdbblock.Block) string {
	switch {
	case b.Marked:
		return reasonMarked
	case b.Unfinished:
		return reasonUnfinished
	case b.Resolution() > 0 && !o.Downsampled:
		return reasonDownsampled
	case b.Damage != nil:
		return "it is " + b.Damage.Error()
	}
	return ""
}

// mayHaveSelected reports whether a block may have samples in the selected time. Only meta.json tells its time.
func (o *Options) mayHaveSelected(b *tsdbblock.Block) bool {
	if !b.HasMeta {
		return b.MayHaveSamples()
	}
	return !spanOf(b).Within(o.Span).IsEmpty()
}

// supersededBlocks returns the blocks that were compacted into others. A block lists its direct parents and all
// their sources, because an object store may still have old blocks after the next generation is deleted.
func supersededBlocks(blocks []*chosen) map[*chosen]bool {
	byID, bySource := map[ulid.ULID][]*chosen{}, map[ulid.ULID][]*chosen{}
	for _, b := range blocks {
		byID[b.Meta.ULID] = append(byID[b.Meta.ULID], b)
		for _, source := range b.Meta.Compaction.Sources {
			bySource[source] = append(bySource[source], b)
		}
	}
	superseded := map[*chosen]bool{}
	for _, b := range blocks {
		for _, parent := range b.Meta.Compaction.Parents {
			for _, old := range byID[parent.ULID] {
				superseded[old] = superseded[old] || parent.ULID != b.Meta.ULID && sameSeries(old, b)
			}
		}
		sources := b.Meta.Compaction.Sources
		if len(sources) == 0 {
			continue
		}
		for _, into := range bySource[sources[0]] {
			lacks := func(source ulid.ULID) bool { return !slices.Contains(bySource[source], into) }
			if len(into.Meta.Compaction.Sources) > len(sources) && !slices.ContainsFunc(sources, lacks) && sameSeries(b, into) {
				superseded[b] = true
			}
		}
	}
	return superseded
}

// sameSeries reports whether two blocks have the same part of their sources' series. A compactor's shard has
// only a part, and the other shards may be missing, so it never supersedes a whole block.
func sameSeries(a, b *chosen) bool {
	internal := func(c *chosen) map[string]string {
		of := maps.Clone(c.Labels())
		maps.DeleteFunc(of, func(name, _ string) bool { return !isInternal(name) })
		return of
	}
	return a.Shard() == b.Shard() && maps.Equal(internal(a), internal(b))
}

// origins has the shards that are read of each original block.
type origins map[ulid.ULID][]tsdbblock.Shard

func originsOf(blocks []*chosen) origins {
	all := origins{}
	for _, b := range blocks {
		shard := b.Shard()
		for _, id := range b.Origins() {
			if !slices.Contains(all[id], shard) {
				all[id] = append(all[id], shard)
			}
		}
	}
	return all
}

// covers reports whether each origin of a block is read: the block's own shard of it, or all shards of some split.
func (o origins) covers(b *tsdbblock.Block) bool {
	wanted := b.Shard()
	return !slices.ContainsFunc(b.Origins(), func(id ulid.ULID) bool {
		found := map[int]int{}
		for _, have := range o[id] {
			found[have.Of]++
			if have == wanted || found[have.Of] == have.Of {
				return false
			}
		}
		return true
	})
}
