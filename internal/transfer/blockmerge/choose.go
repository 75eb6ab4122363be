package blockmerge

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// candidate is a block of a tenant that is imported. It may still be left out.
type candidate struct {
	*tsdbblock.Block
	naming *naming
	shard  tsdbblock.Shard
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
	reasonCovered     = "it is downsampled, and finer blocks have its time"
	reasonMarked      = "it is marked for deletion: give its own path to import it, or leave its time out with --from"
	reasonNested      = "its folder lies beside other blocks: import that folder by its own path, or as the prefix of the bucket"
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
func (o *Options) choose(blocks []*candidate) (read []*candidate, left []LeftOut) {
	byResolution := map[time.Duration][]*candidate{}
	for _, b := range blocks {
		if reason := o.unusable(b.Block); reason != "" {
			left = append(left, LeftOut{Block: b.Block, Reason: reason})
			continue
		}
		byResolution[b.Resolution()] = append(byResolution[b.Resolution()], b)
	}
	for _, resolution := range slices.Sorted(maps.Keys(byResolution)) {
		finer, superseded := originsOf(read), supersededBlocks(byResolution[resolution])
		for _, b := range byResolution[resolution] {
			b.spans = spanOf(b.Block).without(finer.spansOf(b))
			switch {
			case superseded[b]:
				left = append(left, LeftOut{Block: b.Block, Reason: reasonCompacted})
			case resolution > 0 && (len(b.spans) == 0 || finer.covers(b.Block, resolution)):
				left = append(left, LeftOut{Block: b.Block, Reason: reasonCovered})
			default:
				read = append(read, b)
			}
		}
	}
	have := originsOf(read)
	for n := range left {
		l, coarsest := &left[n], time.Duration(math.MaxInt64)
		if l.IsDamaged() { // its owner may still repair it
			coarsest = l.Resolution()
		}
		l.Missed = l.Reason != reasonCompacted && o.mayHaveSelected(l.Block) && !have.covers(l.Block, coarsest)
	}
	slices.SortStableFunc(read, func(a, b *candidate) int { return compareBlocks(a.Block, b.Block) })
	return read, left
}

func compareBlocks(a, b *tsdbblock.Block) int {
	return cmp.Or(cmp.Compare(a.Meta.MinTime, b.Meta.MinTime), a.Meta.ULID.Compare(b.Meta.ULID))
}

// unusable returns why a block cannot be read, or nothing.
func (o *Options) unusable(b *tsdbblock.Block) string {
	switch {
	case b.Nested:
		return reasonNested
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
func supersededBlocks(blocks []*candidate) map[*candidate]bool {
	byID, bySource := map[ulid.ULID][]*candidate{}, map[ulid.ULID][]*candidate{}
	for _, b := range blocks {
		byID[b.Meta.ULID] = append(byID[b.Meta.ULID], b)
		for _, source := range b.Meta.Compaction.Sources {
			bySource[source] = append(bySource[source], b)
		}
	}
	superseded := map[*candidate]bool{}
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
func sameSeries(a, b *candidate) bool {
	internal := func(c *candidate) map[string]string {
		of := maps.Clone(c.Labels())
		maps.DeleteFunc(of, func(name, _ string) bool { return !isInternal(name) })
		return of
	}
	return a.shard == b.shard && maps.Equal(internal(a), internal(b))
}

// origins has the blocks that are read, by each original block that they were made from.
type origins map[ulid.ULID][]*candidate

func originsOf(blocks []*candidate) origins {
	all := origins{}
	for _, b := range blocks {
		for _, id := range b.Origins() {
			all[id] = append(all[id], b)
		}
	}
	return all
}

// spansOf returns the times of the blocks that have an origin and their series in common with another.
func (o origins) spansOf(other *candidate) []Span {
	var spans []Span
	seen := map[*candidate]bool{}
	for _, id := range other.Origins() {
		for _, b := range o[id] {
			if !seen[b] && sameSeries(b, other) {
				spans = append(spans, b.spans...)
			}
			seen[b] = true
		}
	}
	return joinSpans(spans, 0)
}

// covers reports whether each origin of a block is read at a resolution up to coarsest.
func (o origins) covers(b *tsdbblock.Block, coarsest time.Duration) bool {
	wanted := b.Shard()
	return !slices.ContainsFunc(b.Origins(), func(id ulid.ULID) bool { return !o.has(id, wanted, coarsest) })
}

// has reports whether a shard of an origin is read, or all shards of some split.
func (o origins) has(id ulid.ULID, wanted tsdbblock.Shard, coarsest time.Duration) bool {
	found, ofSplit := map[tsdbblock.Shard]bool{}, map[int]int{}
	for _, b := range o[id] {
		if b.Resolution() > coarsest || found[b.shard] {
			continue
		}
		found[b.shard] = true
		ofSplit[b.shard.Of]++
		if b.shard == wanted || ofSplit[b.shard.Of] == b.shard.Of {
			return true
		}
	}
	return false
}
