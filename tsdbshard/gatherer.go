package tsdbshard

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/tsdb/tombstones"

	"github.com/quorate/quorate/tsdbshard/chunk"
	"github.com/quorate/quorate/tsdbshard/internal/timeorder"
	"github.com/quorate/quorate/tsdbshard/internal/tombstone"
)

// gatherer collects the parts of one series after the other. It keeps scratch space for
// decoding and encoding, some KiB that are allocated on first use. It also keeps the
// decoder's timestamps, which the next series usually shares. It is for one goroutine
// at a time.
type gatherer struct {
	// mint and maxt, ms, both inclusive, are the wanted time range. Parts outside it
	// are left out. Every part with a timestamp in the range is included, so the first
	// of them still wins.
	mint, maxt int64
	// brief reports that the parts are read before those of the next series are
	// gathered.
	brief bool

	enc     *chunk.Encoder
	dec     *chunk.Decoder
	samples []sample
	chunks  []chunk.Chunk
	times   []int64
	order   timeorder.Order
}

// gatherAll returns a gatherer without a limit in time.
func gatherAll() *gatherer { return &gatherer{mint: math.MinInt64, maxt: math.MaxInt64} }

// wants reports whether a time range overlaps the wanted one.
func (g *gatherer) wants(mint, maxt int64) bool { return mint <= g.maxt && maxt >= g.mint }

// encoder returns the encoder, which is reused for its scratch space.
func (g *gatherer) encoder() *chunk.Encoder {
	if g.enc == nil {
		g.enc = new(chunk.Encoder)
	}
	return g.enc
}

// decode appends a part's samples to dst.
func (g *gatherer) decode(dst []sample, p *part) ([]sample, error) {
	if p.tail.rows == 0 {
		if g.dec == nil {
			g.dec = new(chunk.Decoder)
		}
		if p.Kind == chunk.DeltaHistograms { // so the cluster's format allows them
			g.encoder().Deltas = true
		}
		return g.dec.AppendTo(dst, &p.Chunk)
	}
	for r := p.tail.read(); r.next(); {
		dst = append(dst, r.sample())
	}
	return dst, nil
}

// merge decodes parts, which are in log order, and merges them in ascending order of
// time. For each timestamp it keeps the sample of the first part that has it. It
// overwrites dst.
func (g *gatherer) merge(dst []sample, parts []part) ([]sample, error) {
	dst = dst[:0]
	var err error
	for i := range parts {
		if dst, err = g.decode(dst, &parts[i]); err != nil {
			return nil, err
		}
	}
	if !overlapping(parts) {
		return dst, nil
	}
	g.times = g.times[:0]
	for i := range dst {
		g.times = append(g.times, dst[i].T)
	}
	g.order.Set(g.times)
	g.samples = append(g.samples[:0], dst...)
	return timeorder.AppendRanges(dst[:0], g.samples, g.order.Ranges), nil
}

// mask removes the deleted samples from parts[from:]. It encodes the rest of an
// affected part again, so that readers need not know about deletes and the codec sets
// the counter reset hints of histograms anew.
func (g *gatherer) mask(parts []part, from int, gone tombstones.Intervals) ([]part, error) {
	if len(gone) == 0 {
		return parts, nil
	}
	touched := slices.Clone(parts[from:])
	parts = parts[:from]
	for i := range touched {
		p := &touched[i]
		switch some, whole := tombstone.Covers(gone, p.MinTime, p.MaxTime); {
		case !some:
			parts = append(parts, *p)
			continue
		case whole:
			continue
		}
		var err error
		if g.samples, err = g.decode(g.samples[:0], p); err != nil {
			return nil, err
		}
		g.samples = slices.DeleteFunc(g.samples, func(s sample) bool { return tombstone.Deletes(gone, s.T) })
		chunks, err := g.encoder().AppendChunks(nil, g.samples)
		if err != nil {
			return nil, err
		}
		for _, c := range chunks {
			parts = append(parts, part{Chunk: c})
		}
	}
	return parts, nil
}
