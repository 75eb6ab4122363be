package chunk

import (
	"bytes"
	"slices"
)

// FloatColumns are the decoded floats of one series after the other. They take less than half the
// memory and time of Samples. The zero value is ready to use. It is not safe for concurrent use.
type FloatColumns struct {
	Times []int64
	// Starts has the start timestamps of the first rows. Those of the others are 0.
	Starts []int64
	Values []float64

	decoder ColumnDecoder
	encoder valueEncoder
	encoded []byte // the columns of the chunks since the last Reset
	// read and written remember recent timestamps, which the series of one scrape share.
	read, written timesMemo
}

// timesMemo is a direct-mapped cache of timestamps and their columns.
type timesMemo [1 << timesMemoBits]knownTimes

const timesMemoBits = 7

type knownTimes struct {
	times  []int64
	column []byte
}

func (m *timesMemo) slot(first int64) *knownTimes {
	return &m[uint64(first)*0x9e3779b97f4a7c15>>(64-timesMemoBits)]
}

// Reset begins another series. It ends the life of the chunks that Encode has returned.
func (f *FloatColumns) Reset() {
	f.Truncate()
	f.encoded = f.encoded[:0]
}

// Truncate removes all rows.
func (f *FloatColumns) Truncate() {
	f.Times, f.Starts, f.Values = f.Times[:0], f.Starts[:0], f.Values[:0]
}

// Add adds one float.
func (f *FloatColumns) Add(t, start int64, v float64) {
	if start != 0 {
		f.padStarts()
		f.Starts = append(f.Starts, start)
	}
	f.Times, f.Values = append(f.Times, t), append(f.Values, v)
}

// Sample returns a row.
func (f *FloatColumns) Sample(i int) Sample {
	s := Sample{T: f.Times[i], V: f.Values[i]}
	if i < len(f.Starts) {
		s.ST = f.Starts[i]
	}
	return s
}

func (f *FloatColumns) padStarts() {
	f.Starts = append(f.Starts, make([]int64, len(f.Times)-len(f.Starts))...)
}

// Decode adds the floats of a chunk, and checks that they ascend from its first to its last time.
// The error wraps ErrDamaged. Only Reset may follow it.
func (f *FloatColumns) Decode(c *Chunk) (err error) {
	if err := c.Check(); err != nil {
		return err
	}
	if f.Values, err = f.decoder.AppendValues(f.Values, c); err != nil {
		return err
	}
	if len(c.Starts) > 0 {
		f.padStarts()
		if f.Starts, err = readTimes(f.Starts, c.Starts, c.Rows, "column of start timestamps"); err != nil {
			return err
		}
	}
	known := f.read.slot(c.MinTime)
	if t := known.times; len(t) != c.Rows || t[0] != c.MinTime || t[c.Rows-1] != c.MaxTime || !bytes.Equal(known.column, c.Times) {
		if known.times, err = c.AppendTimes(t[:0]); err != nil {
			known.times = nil
			return err
		}
		known.column = append(known.column[:0], c.Times...)
	}
	f.Times = append(f.Times, known.times...)
	return nil
}

// Encode appends the chunks that AppendChunks makes of the rows from an index on. Their bytes are
// valid until Reset.
func (f *FloatColumns) Encode(dst []Chunk, from int) []Chunk {
	if len(f.Starts) > 0 {
		f.padStarts()
	}
	for ; from < len(f.Times); from += MaxFloatRows {
		to := min(from+MaxFloatRows, len(f.Times))
		times := f.Times[from:to]
		c := Chunk{Kind: Floats, Rows: len(times), MinTime: times[0], MaxTime: times[len(times)-1]}
		known := f.written.slot(c.MinTime)
		if !slices.Equal(known.times, times) {
			known.times, known.column = append(known.times[:0], times...), f.encoder.appendTimes(known.column[:0], times)
		}
		c.Times = f.keep(append(f.encoded, known.column...))
		c.Values = f.keep(f.encoder.append(f.encoded, f.Values[from:to]))
		if len(f.Starts) > 0 && slices.ContainsFunc(f.Starts[from:to], func(start int64) bool { return start != 0 }) {
			c.Starts = f.keep(f.encoder.appendTimes(f.encoded, f.Starts[from:to]))
		}
		dst = append(dst, c)
	}
	return dst
}

// keep takes f.encoded with one more column, and returns that column.
func (f *FloatColumns) keep(encoded []byte) (column []byte) {
	column, f.encoded = slices.Clip(encoded[len(f.encoded):]), encoded
	return column
}
