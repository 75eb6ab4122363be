package kernel

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/prometheus/model/labels"
)

// A plan of Listed asks the index whether a join may leave out series. Each storage counts its series
// in Samples.Windows. With Plan.Keys, its States also have two hashes for each series: of these
// labels, and of all that identify its group. The hash of labels is the sum of those of each.

const listedBytes = 16

// numberedNamer is a Namer whose keys have 4 bytes for each label.
type numberedNamer interface {
	// Pair returns the label with a number.
	Pair(number uint32) (name, value string, err error)
}

// LoadedSeries is how many series a labelLoader gets at once.
const LoadedSeries = 32

// labelLoader is a Namer that can bring the labels of some series into the processor's cache, side by side.
type labelLoader interface{ Load(series []uint32) }

// list is Run for Listed. It is too short to take workers.
func (e *Evaluation) list(ctx context.Context) (*Result, error) {
	namer, err := e.Variants()
	found := variants{Namer: namer}
	for i := 0; i < len(e.Series) && err == nil; i++ {
		err = found.add(e.Series[i])
	}
	result := &Result{Samples: Samples{Windows: int64(len(e.Series))}, Variant: found.found}
	if err != nil || len(e.Plan.Keys) == 0 {
		return result, err
	}
	scanner, err := e.Scanner()
	cache := newSeriesCache[labelHash](e, "hashes")
	defer cache.save()
	h := &labelHasher{Namer: scanner, cached: cache.cursor(), keys: e.Plan.Keys}
	h.numbered, _ = scanner.(numberedNamer)
	h.loader, _ = scanner.(labelLoader)
	for block := range slices.Chunk(e.Series, manyStates/listedBytes) {
		if err = cmp.Or(err, ctx.Err(), e.Room.Reserve(listedBytes*len(block))); err != nil {
			break
		}
		hashes := make(States, 0, listedBytes*len(block))
		for i := 0; i < len(block) && err == nil; i++ {
			var sum labelHash
			sum, err = h.ofFirst(block[i:])
			hashes = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(hashes, sum.key), sum.group)
		}
		result.States = append(result.States, hashes)
	}
	return result, err
}

type labelHash struct{ key, group uint64 }

func (h *labelHash) add(other labelHash) { h.key, h.group = h.key+other.key, h.group+other.group }

// labelHasher hashes the labels of series.
type labelHasher struct {
	Namer
	numbered numberedNamer // or nil
	loader   labelLoader   // or nil
	loaded   int           // series that it has loaded and that were not hashed yet
	cached   *cacheCursor[labelHash]
	keys     []string
	numbers  []byte
	// recent has hashes by the numbers of their labels, plus 1. Most series share most of their labels.
	recent [256]struct {
		number uint64
		labelHash
	}
}

// ofFirst returns the hashes of a series. The others will follow.
func (h *labelHasher) ofFirst(series []uint32) (labelHash, error) {
	h.loaded--
	if known := h.cached.get(series[0]); known != nil {
		return *known, nil
	}
	if h.loader != nil && h.loaded <= 0 {
		h.loaded = min(LoadedSeries, len(series))
		h.loader.Load(series[:h.loaded])
	}
	sum, err := h.of(series[0])
	if err == nil && h.cached.accepts() {
		h.cached.add(series[0], sum, 0)
	}
	return sum, err
}

func (h *labelHasher) of(series uint32) (sum labelHash, err error) {
	if h.numbered == nil {
		return h.ofTexts(series)
	}
	h.numbers, err = h.AppendKey(h.numbers[:0], series)
	for rest := h.numbers; len(rest) > 0 && err == nil; rest = rest[4:] {
		number := binary.LittleEndian.Uint32(rest)
		known := &h.recent[uint8(number)]
		if known.number != uint64(number)+1 {
			var name, value string
			name, value, err = h.numbered.Pair(number)
			known.number, known.labelHash = uint64(number)+1, h.ofLabel(name, value)
		}
		sum.add(known.labelHash)
	}
	return sum, err
}

func (h *labelHasher) ofTexts(series uint32) (sum labelHash, err error) {
	ls, err := h.Labels(series)
	ls.Range(func(l labels.Label) { sum.add(h.ofLabel(l.Name, l.Value)) })
	return sum, err
}

func (h *labelHasher) ofLabel(name, value string) (hash labelHash) {
	high, low := bits.Mul64(xxhash.Sum64String(name)|1, xxhash.Sum64String(value))
	if hash.group = high ^ low; slices.Contains(h.keys, name) {
		hash.key = hash.group
	}
	return hash
}

// Census is the answer of Listed.
type Census struct {
	// Series counts a series once for each storage that has it.
	Series int
	// Ambiguous means that two groups have the same Plan.Keys, or that the series have several types or units.
	Ambiguous bool
}

// CensusOf joins the results of Listed.
func CensusOf(places []*Result, room Room) (c Census, _ error) {
	var all []States
	for _, r := range places {
		c.Series, all = c.Series+int(r.Samples.Windows), append(all, r.States...)
	}
	if c.Ambiguous = MayCollide(places); c.Ambiguous || len(all) == 0 {
		return c, nil
	}
	bytes := 0
	for _, hashes := range all {
		bytes += len(hashes)
	}
	if err := room.Reserve(2 * bytes); err != nil {
		return c, err
	}
	// The keys are hashes already, so they give the slots. A free one is zero.
	slots := make([]labelHash, bytes/listedBytes*3/2+1)
	for _, hashes := range all {
		for ; len(hashes) >= listedBytes; hashes = hashes[listedBytes:] {
			h := labelHash{binary.LittleEndian.Uint64(hashes) | 1, binary.LittleEndian.Uint64(hashes[8:])}
			at, _ := bits.Mul64(h.key, uint64(len(slots)))
			for slots[at].key != 0 && slots[at].key != h.key {
				at = (at + 1) % uint64(len(slots))
			}
			c.Ambiguous, slots[at] = c.Ambiguous || slots[at].key != 0 && slots[at] != h, h
		}
	}
	return c, nil
}
