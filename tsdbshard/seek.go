package tsdbshard

import (
	"fmt"
	"slices"
	"unsafe"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// stateReader finds the states of series in their chunks. Most functions need only the samples at
// the ends of slices, so it seeks those and decodes few chunks. It is for one goroutine.
type stateReader struct {
	seeker  chunk.Seeker
	decoder chunk.ColumnDecoder
	values  []float64
	times   []int64

	// layouts are those of the series so far, by the timestamps of their first chunk.
	layouts map[*byte]layout
	pieces  []piece
	shapes  []*byte
}

// layout says how slices cut the chunks of a series. The series of one scrape share it. It has
// ranges of stateReader.pieces and stateReader.shapes.
type layout struct{ firstPiece, endPiece, firstShape, endShape int32 }

// piece is the rows of one chunk in one slice, end exclusive.
type piece struct {
	chunk, from, to int32
	cut             bool // it is the first of its slice
	first, last     int64
}

const (
	// samplesPerSlice is how many samples a series must have for each slice. With fewer, it is
	// faster to decode all.
	samplesPerSlice = 24
	// mostPieces is how many pieces a reader remembers.
	mostPieces = 1 << 16
)

// seeks reports whether the states of a series are best found by seeking.
func seeks(chunks []chunk.Chunk, in []kernel.Slice) bool {
	rows := 0
	for i := range chunks {
		if chunks[i].Kind != chunk.Floats {
			return false
		}
		rows += chunks[i].Rows
	}
	return rows >= samplesPerSlice*len(in)
}

// forget must be called when the slices change.
func (r *stateReader) forget() {
	clear(r.layouts)
	clear(r.shapes)
	r.pieces, r.shapes = r.pieces[:0], r.shapes[:0]
}

// read adds the samples of chunks that lie in slices to a timeline.
func (r *stateReader) read(chunks []chunk.Chunk, in []kernel.Slice, to *kernel.Timeline) error {
	pieces, err := r.piecesOf(chunks, in)
	for len(pieces) > 0 && err == nil {
		n := 1
		for n < len(pieces) && pieces[n].chunk == pieces[0].chunk {
			n++
		}
		err = r.readChunk(&chunks[pieces[0].chunk], pieces[:n], to)
		pieces = pieces[n:]
	}
	return err
}

// readChunk adds the pieces of one chunk.
func (r *stateReader) readChunk(c *chunk.Chunk, pieces []piece, to *kernel.Timeline) error {
	value, constant := c.Constant()
	shortcut := to.Shortcut()
	if open := constant || shortcut == kernel.Always && r.seeker.OpenValues(c) || shortcut == kernel.IfRising && r.seeker.OpenRising(c); !open {
		return r.decodeChunk(c, pieces, to)
	}
	for i := range pieces {
		p := &pieces[i]
		if p.cut {
			to.Cut()
		}
		first, last := value, value
		if !constant {
			first, last = r.seeker.Value(int(p.from)), r.seeker.Value(int(p.to-1))
		}
		to.AddEnds(p.first, p.last, int(p.to-p.from), first, last)
	}
	return nil
}

func (r *stateReader) decodeChunk(c *chunk.Chunk, pieces []piece, to *kernel.Timeline) (err error) {
	if r.values, err = r.decoder.AppendValues(r.values[:0], c); err != nil {
		return err
	}
	markers := r.decoder.HadRare() && slices.ContainsFunc(r.values, kernel.IsMissing)
	if markers {
		if r.times, err = c.AppendTimes(r.times[:0]); err != nil {
			return err
		}
	}
	for i := range pieces {
		p := &pieces[i]
		if p.cut {
			to.Cut()
		}
		if markers {
			to.AddSamples(r.times[p.from:p.to], r.values[p.from:p.to])
		} else {
			to.AddValues(p.first, p.last, r.values[p.from:p.to])
		}
	}
	return nil
}

// piecesOf returns the pieces of at least one chunk.
func (r *stateReader) piecesOf(chunks []chunk.Chunk, in []kernel.Slice) ([]piece, error) {
	key := unsafe.SliceData(chunks[0].Times)
	l, known := r.layouts[key]
	known = known && int(l.endShape-l.firstShape) == len(chunks)
	for i := 1; known && i < len(chunks); i++ {
		known = r.shapes[int(l.firstShape)+i] == unsafe.SliceData(chunks[i].Times)
	}
	if known {
		return r.pieces[l.firstPiece:l.endPiece], nil
	}
	if len(r.pieces)+len(r.shapes) > mostPieces {
		r.forget()
	}
	l = layout{firstPiece: int32(len(r.pieces)), firstShape: int32(len(r.shapes))}
	if err := r.cut(chunks, in); err != nil {
		return nil, err
	}
	l.endPiece, l.endShape = int32(len(r.pieces)), int32(len(r.shapes))
	if r.layouts == nil {
		r.layouts = make(map[*byte]layout)
	}
	r.layouts[key] = l
	return r.pieces[l.firstPiece:], nil
}

// cut appends the shapes and the pieces of chunks.
func (r *stateReader) cut(chunks []chunk.Chunk, in []kernel.Slice) error {
	cut := true
	for i := range chunks {
		c := &chunks[i]
		r.shapes = append(r.shapes, unsafe.SliceData(c.Times))
		borders := borderFinder{seeker: &r.seeker, chunk: c}
		for ; len(in) > 0 && in[0].After < c.MaxTime; in, cut = in[1:], true {
			if s := in[0]; s.UpTo >= c.MinTime {
				p := piece{chunk: int32(i), cut: cut}
				p.from, _, p.first = borders.find(s.After)
				if p.to, p.last, _ = borders.find(s.UpTo); p.from < p.to {
					r.pieces, cut = append(r.pieces, p), false
				}
				if s.UpTo > c.MaxTime {
					break // it goes on in the next chunk
				}
			}
		}
		if borders.damaged {
			return fmt.Errorf("%w: column of timestamps", chunk.ErrDamaged)
		}
	}
	return nil
}

// borderFinder finds ascending times among the timestamps of a chunk.
type borderFinder struct {
	seeker  *chunk.Seeker
	chunk   *chunk.Chunk
	damaged bool

	// The last result of the seeker. The row is 0 until it is open.
	row           int
	before, after int64
}

// find returns the first row after a time, the timestamp of the row before, and that of the row.
func (f *borderFinder) find(t int64) (row int32, before, after int64) {
	switch c := f.chunk; {
	case t < c.MinTime:
		return 0, 0, c.MinTime
	case t >= c.MaxTime:
		return int32(c.Rows), c.MaxTime, 0
	case f.row == 0 && !f.seeker.OpenTimes(c):
		f.damaged = true
	case f.row == 0 || t >= f.after:
		f.row, f.before, f.after = f.seeker.Around(c, t)
	}
	return int32(f.row), f.before, f.after
}
