package blockmerge

import (
	"cmp"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/tombstones"

	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// piece is what one block has of one replica of a series.
type piece struct {
	block  *candidate
	number int // of the block in its part

	series, replica labels.Labels
	kind            metricKind
	chunks          []tsdbblock.Chunk
	deleted         tombstones.Intervals
}

// comparePieces orders the pieces of a series by preference: finer ones first, then by the replica's labels.
// Equal ones are joined, and each later one fills the gaps.
func comparePieces(a, b piece) int {
	return cmp.Or(labels.Compare(a.series, b.series), cmp.Compare(a.block.Resolution(), b.block.Resolution()), labels.Compare(a.replica, b.replica))
}

// merger has the memory for the samples of one series.
type merger struct {
	runs                   []chunkenc.Iterable
	merged, replica, spare []sample
}

// merge joins the pieces of a series.
func (r *Reader) merge(pieces []piece) (Series, error) {
	s, m := Series{Labels: pieces[0].series}, &r.merger
	if m.takeChunks(pieces) {
		s.Runs = m.runs
		return s, nil
	}
	m.merged = m.merged[:0]
	for len(pieces) > 0 {
		first := pieces[0]
		f := filler{samples: m.replica[:0], resolution: first.block.Resolution().Milliseconds(), isCounter: first.kind != gauge}
		for ; len(pieces) > 0 && comparePieces(first, pieces[0]) == 0; pieces = pieces[1:] {
			var err error
			f.samples, err = pieces[0].appendSamples(f.samples)
			if err := r.judge(pieces[0].number, err); err != nil {
				return s, err
			}
		}
		s.Duplicates += countIn(f.samples, r.part.Span)
		f.samples = inOrder(f.samples)
		m.add(&f)
	}
	kept := within(m.merged, r.part.Span)
	s.Runs, s.Duplicates = append(m.runs[:0], sampleList(kept)), s.Duplicates-len(kept)
	return s, nil
}

// add fills the gaps of the merged samples. The first replica becomes these.
func (m *merger) add(f *filler) {
	if len(m.merged) == 0 {
		m.merged, m.replica = f.samples, m.merged
		return
	}
	m.merged, m.spare, m.replica = f.fill(m.spare[:0], m.merged), m.merged, f.samples
}

func countIn(samples []sample, span Span) (count int) {
	for n := range samples {
		if span.has(samples[n].t) {
			count++
		}
	}
	return count
}

// takeChunks makes the chunks of a series its runs, if they need no change: they are raw, of one replica, and do not overlap.
func (m *merger) takeChunks(pieces []piece) bool {
	m.runs = m.runs[:0]
	end := int64(math.MinInt64)
	for n := range pieces {
		p := &pieces[n]
		if p.block.Resolution() > 0 || len(p.deleted) > 0 || !labels.Equal(p.replica, pieces[0].replica) {
			return false
		}
		for _, c := range p.chunks {
			chunk, err := c.Samples()
			if err != nil || c.MinTime <= end {
				return false // appendSamples reports the error
			}
			m.runs, end = append(m.runs, chunk), c.MaxTime
		}
	}
	return true
}

// appendSamples appends the samples of the piece. After an error, those of the chunks before it are there.
func (p *piece) appendSamples(to []sample) (_ []sample, err error) {
	begin := len(to)
	for _, c := range p.chunks {
		if to, err = p.appendChunk(to, c); err != nil {
			break
		}
	}
	if p.block.Resolution() == 0 && len(p.deleted) == 0 {
		return to, err
	}
	return to[:begin+len(keep(to[begin:], p.has))], err
}

// appendChunk appends the samples of a chunk. Downsampled blocks may have raw chunks too.
func (p *piece) appendChunk(to []sample, c tsdbblock.Chunk) ([]sample, error) {
	if c.Encoding == tsdbblock.Downsampled {
		return appendDownsampled(to, c, p.block.Resolution().Milliseconds(), p.kind)
	}
	chunk, err := c.Samples()
	if err != nil {
		return to, err
	}
	return appendDecoded(to, chunk)
}

// has reports whether a time is read from the piece's block, and not deleted.
func (p *piece) has(t int64) bool {
	read := slices.ContainsFunc(p.block.spans, func(s Span) bool { return s.has(t) })
	return read && !slices.ContainsFunc(p.deleted, func(d tombstones.Interval) bool { return d.InBounds(t) })
}
