package tsdbshard

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// liveColumns reads series whose data is all in the live memcache directly from its
// records. Building parts for them took a quarter of the time of a query of 2,000
// rates.
type liveColumns struct {
	*columnReader
	blocks [][]byte

	runs    [128]timesRun // by a hash of their position
	records []liveRecord
	// times are the origins of the columns' times, as far as these come from records.
	times []slabPos
	known bool // this reader wrote the columns last
	tail  tailTimes
	fresh []slabPos // scratch space
}

// timesRun is a record of times, decoded on first use.
type timesRun struct {
	at         slabPos
	rows       int
	mint, maxt int64
	decoded    []int64
}

type liveRecord struct {
	times  slabPos
	rows   int
	values []byte
}

// tailTimes describes the times of a tail without odd samples.
type tailTimes struct {
	first int64
	step  uint32
	rows  uint8
}

func (l *liveColumns) run(at slabPos) *timesRun {
	r := &l.runs[uint32(at)*2654435761>>25]
	if r.at != at {
		var c chunk.Chunk
		readSpan(at.from(l.blocks), &c)
		*r = timesRun{at: at, rows: c.Rows, mint: c.MinTime, maxt: c.MaxTime, decoded: r.decoded[:0]}
	}
	return r
}

// decode returns the times of a run.
func (l *liveColumns) decode(at slabPos) (_ []int64, err error) {
	r := l.run(at)
	if len(r.decoded) == 0 {
		var c chunk.Chunk
		c.Times, _ = cutBytes(readSpan(at.from(l.blocks), &c))
		r.decoded, err = c.AppendTimes(r.decoded)
	}
	return r.decoded, err
}

// find lists the wanted records of a series, oldest first. It returns false if some of
// them are histograms.
func (l *liveColumns) find(last slabPos) bool {
	l.records = l.records[:0]
	for last != 0 {
		b := last.from(l.blocks)
		head := b[0]
		b, last = b[1:], 0
		if head&recordLinked != 0 {
			last = slabPos(binary.LittleEndian.Uint32(b))
			b = b[linkBytes:]
		}
		if chunk.Kind(head&recordKindMask) != chunk.Floats {
			return false
		}
		times := slabPos(binary.LittleEndian.Uint32(b))
		b = b[linkBytes:]
		run := l.run(times)
		if run.maxt < l.mint {
			break
		}
		if run.mint > l.maxt {
			continue
		}
		if head&recordStarted != 0 {
			_, b = cutBytes(b)
		}
		from, to := bytesSpan(b)
		l.records = append(l.records, liveRecord{times, run.rows, b[from:to:to]})
	}
	slices.Reverse(l.records)
	return true
}

// read returns the columns of a series. ok is false if they are not complete.
func (l *liveColumns) read(img *image) (_ *kernel.Columns, ok bool, err error) {
	if img.extra != nil || !l.find(img.row.last) {
		return nil, false, nil
	}
	c := &l.columns
	c.Values, c.Histograms, c.Unmarked = c.Values[:0], nil, false
	l.fresh = l.fresh[:0]
	for i := range l.records {
		r := &l.records[i]
		if c.Values, err = l.decoder.AppendColumn(c.Values, r.values, r.rows); err != nil {
			return nil, false, err
		}
		l.fresh = append(l.fresh, r.times)
	}
	changed, same := false, l.known && slices.Equal(l.times, l.fresh)
	if !same {
		l.other = l.other[:0]
		for _, at := range l.fresh {
			times, err := l.decode(at)
			if err != nil {
				return nil, false, err
			}
			l.other = append(l.other, times...)
		}
		changed = l.put(0, l.other)
		l.times = append(l.times[:0], l.fresh...)
		l.sources, l.known = l.sources[:0], true
	}
	changed = l.addTail(img.row.tailIn(l.blocks), same) || changed
	l.end(len(c.Values), changed)
	return c, true, nil
}

// addTail adds the uncompressed floats. same reports that all earlier samples have the
// same times as those of the previous series.
func (l *liveColumns) addTail(t tail, same bool) (changed bool) {
	before := l.tail
	l.tail = tailTimes{}
	if t.rows == 0 {
		return false
	}
	c := &l.columns
	from := len(c.Values)
	if t.odd == 0 {
		even := tailTimes{int64(binary.LittleEndian.Uint64(t.data)), t.step, t.rows}
		if !l.wants(even.first, even.first+int64(even.step)*int64(even.rows-1)) {
			return false
		}
		l.tail = even
		c.Values = t.appendValues(c.Values)
		if same && even == before && len(c.Times) == len(c.Values) {
			return false
		}
		l.other = l.other[:0]
		for i := range int64(even.rows) {
			l.other = append(l.other, even.first+i*int64(even.step))
		}
		return l.put(from, l.other)
	}
	l.other = l.other[:0]
	for r := t.read(); r.next(); {
		l.other = append(l.other, r.time)
		c.Values = append(c.Values, math.Float64frombits(r.bits))
	}
	if !l.wants(l.other[0], l.other[len(l.other)-1]) {
		c.Values = c.Values[:from]
		return false
	}
	return l.put(from, l.other)
}
