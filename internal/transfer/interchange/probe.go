package interchange

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/transfer/blockmerge"
)

const (
	// A part has up to mostProbes probes. An import of many parts has about allProbes, but one for each part.
	mostProbes = 8
	allProbes  = 4000
	// probePoints is the number of samples that a probe has singly.
	probePoints = 3
)

// probe describes the samples of a series in a part, for the check at the end. It waits in the state file, so it is small.
type probe struct {
	Series  labels.Labels `json:"series"`
	Samples int           `json:"samples"`
	// Sum adds up the hashes of all samples.
	Sum uint64 `json:"sum"`
	// Points are the hashes of the first, the middle and the last sample. They can be looked for
	// if the server has more samples than these, such as from live writes.
	Points [probePoints]uint64 `json:"points"`

	rank uint64
}

// probeChooser chooses the series of a part that are read back. They differ from day to day.
type probeChooser struct {
	span   blockmerge.Span
	most   int
	chosen []probe // by rank
	hashes []uint64
}

func (i *importer) newProbes(p *part) *probeChooser {
	if !i.cfg.Check {
		return &probeChooser{}
	}
	return &probeChooser{span: p.span, most: min(max(allProbes/len(i.parts), 1), mostProbes)}
}

// offer considers a series that has samples in the span.
func (c *probeChooser) offer(s *blockmerge.Series) {
	rank := hashOf(s.Labels.Hash(), uint64(c.span.Min))
	at, known := slices.BinarySearchFunc(c.chosen, rank, func(p probe, rank uint64) int { return cmp.Compare(p.rank, rank) })
	if known || at >= c.most {
		return
	}
	c.hashes = c.hashes[:0]
	for _, run := range s.Runs {
		c.hashes = appendHashes(c.hashes, run.Iterator(nil), c.span)
	}
	n := len(c.hashes)
	p := probe{Series: s.Labels.Copy(), Samples: n, Sum: sumOf(c.hashes), Points: [...]uint64{c.hashes[0], c.hashes[n/2], c.hashes[n-1]}, rank: rank}
	c.chosen = slices.Insert(c.chosen, at, p)
	c.chosen = c.chosen[:min(len(c.chosen), c.most)]
}

// appendHashes appends a hash of the time and value of each sample in a span. A histogram counts with its sum and count,
// because a server may return its buckets in another layout. The iterator's error shows as missing samples.
func appendHashes(to []uint64, it chunkenc.Iterator, span blockmerge.Span) []uint64 {
	for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
		t := it.AtT()
		if t < span.Min || t > span.Max {
			continue
		}
		var v, count float64
		if kind == chunkenc.ValFloat {
			_, v = it.At()
		} else {
			_, h := it.AtFloatHistogram(nil)
			v, count = h.Sum, h.Count
		}
		if value.IsStaleNaN(v) {
			count = 0
		}
		to = append(to, hashOf(uint64(t), math.Float64bits(v), math.Float64bits(count)))
	}
	return to
}

func hashOf(words ...uint64) uint64 {
	data := make([]byte, 0, 3*8)
	for _, w := range words {
		data = binary.LittleEndian.AppendUint64(data, w)
	}
	return xxhash.Sum64(data)
}

func sumOf(hashes []uint64) (sum uint64) {
	for _, h := range hashes {
		sum += h
	}
	return sum
}
