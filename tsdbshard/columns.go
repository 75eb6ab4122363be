package tsdbshard

import (
	"fmt"
	"math"
	"slices"
	"unsafe"

	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// columnReader reads the samples of series as columns, one series after the other. The
// series of one scrape share their times: these are decoded once and recognized by the
// position of their bytes.
type columnReader struct {
	gatherer // of the wanted time range
	// histograms reports that series of native histograms are wanted, too.
	histograms bool

	columns kernel.Columns
	decoder chunk.ColumnDecoder
	sources []timeSource // of the columns' times
	other   []int64      // scratch space
	merged  []sample
}

// timeSource is the origin of times[at:at+rows] of the columns.
type timeSource struct {
	at, rows    int
	times       *byte // of a chunk
	first, step int64 // of a tail
}

// read returns the columns of a series from its parts, which are in log order. The
// columns are valid until the next read.
func (r *columnReader) read(parts []part) (*kernel.Columns, error) {
	ofHistograms := 0
	for i := range parts {
		if parts[i].tail.rows == 0 && parts[i].Kind != chunk.Floats {
			ofHistograms++
		}
	}
	c := &r.columns
	c.Values, c.Histograms, c.Unmarked = c.Values[:0], nil, false
	if ofHistograms > 0 {
		if !r.histograms || ofHistograms < len(parts) {
			return nil, fmt.Errorf("native histograms: %w", kernel.ErrNotTaken)
		}
		return c, r.readHistograms(parts)
	}
	if overlapping(parts) {
		return c, r.merge(parts)
	}
	changed, unmarked := false, true
	var err error
	for i := range parts {
		p := &parts[i]
		from := len(c.Values)
		if p.tail.rows > 0 {
			c.Values = p.tail.appendValues(c.Values)
		} else if c.Values, err = r.decoder.AppendValues(c.Values, &p.Chunk); err != nil {
			return nil, err
		}
		unmarked = unmarked && p.tail.rows == 0 && !r.decoder.HadRare()
		source := sourceOf(p, from)
		if i < len(r.sources) && source.known() && r.sources[i] == source && len(c.Times) >= from+p.Rows {
			continue
		}
		r.sources = append(r.sources[:i], source)
		if r.other, err = p.appendTimes(r.other[:0]); err != nil {
			return nil, err
		}
		changed = r.put(from, r.other) || changed
	}
	r.sources, c.Unmarked = r.sources[:len(parts)], unmarked
	r.end(len(c.Values), changed)
	return c, nil
}

// put writes times into the columns from an index on. It returns false if the columns
// already had the same times there.
func (r *columnReader) put(from int, times []int64) (changed bool) {
	c := &r.columns
	if to := from + len(times); to <= len(c.Times) && slices.Equal(c.Times[from:to], times) {
		return false
	}
	c.Times = append(c.Times[:from], times...)
	return true
}

// end cuts off the times that a previous series left behind.
func (r *columnReader) end(rows int, changed bool) {
	c := &r.columns
	if changed || rows != len(c.Times) {
		c.Times = c.Times[:rows]
		c.Run++
	}
}

// merge reads parts that overlap.
func (r *columnReader) merge(parts []part) (err error) {
	if r.merged, err = r.gatherer.merge(r.merged, parts); err != nil {
		return err
	}
	r.other = r.other[:0]
	for i := range r.merged {
		r.other = append(r.other, r.merged[i].T)
		r.columns.Values = append(r.columns.Values, r.merged[i].V)
	}
	r.sources = r.sources[:0]
	r.end(len(r.other), r.put(0, r.other))
	return nil
}

// readHistograms reads parts that have only native histograms. It reads them as
// queriers do, because the counter reset hints depend on that.
func (r *columnReader) readHistograms(parts []part) error {
	r.other = r.other[:0]
	for _, group := range groupParts(parts) {
		it := (&span{parts: group}).Iterator(nil)
		for it.Next() != chunkenc.ValNone {
			t, h := it.AtFloatHistogram(nil)
			r.other = append(r.other, t)
			r.columns.Histograms = append(r.columns.Histograms, h)
		}
		if err := it.Err(); err != nil {
			return err
		}
	}
	r.sources = r.sources[:0]
	r.end(len(r.other), r.put(0, r.other))
	return nil
}

func sourceOf(p *part, at int) timeSource {
	s := timeSource{at: at, rows: p.Rows}
	switch {
	case p.tail.rows == 0:
		s.times = unsafe.SliceData(p.Times)
	case p.tail.odd == 0:
		s.first, s.step = p.MinTime, int64(p.tail.step)
	}
	return s
}

// known reports whether equal sources have equal times.
func (s *timeSource) known() bool { return s.times != nil || s.first != 0 }

func (p *part) appendTimes(dst []int64) ([]int64, error) {
	if p.tail.rows == 0 {
		return p.AppendTimes(dst)
	}
	for r := p.tail.read(); r.next(); {
		dst = append(dst, r.time)
	}
	return dst, nil
}

// appendValues appends the tail's values.
func (t tail) appendValues(dst []float64) []float64 {
	if t.odd != 0 {
		for r := t.read(); r.next(); {
			dst = append(dst, math.Float64frombits(r.bits))
		}
		return dst
	}
	bits, at, kinds := uint64(0), uint(tailTimeBytes), uint(t.kinds)
	for range t.rows {
		var n uint
		bits, n = getValue(t.data[at:], kinds, bits)
		at += n
		kinds >>= 2
		dst = append(dst, math.Float64frombits(bits))
	}
	return dst
}
