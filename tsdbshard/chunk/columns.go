package chunk

import (
	"fmt"
	"slices"
)

// ColumnDecoder decodes the columns of Floats chunks separately, so that columns which
// several chunks share are decoded only once. It keeps its scratch space. The zero
// value is ready to use. It is not safe for concurrent use.
type ColumnDecoder struct{ values valueDecoder }

// AppendValues appends the values of a chunk. The error wraps ErrDamaged.
func (d *ColumnDecoder) AppendValues(dst []float64, c *Chunk) ([]float64, error) {
	if c.Kind != Floats {
		return nil, fmt.Errorf("%w: a column of floats in a chunk of kind %d", ErrDamaged, c.Kind)
	}
	return d.values.append(dst, c.Values, c.Rows)
}

// AppendColumn appends the n values of a chunk's column. The error wraps ErrDamaged.
func (d *ColumnDecoder) AppendColumn(dst []float64, values []byte, n int) ([]float64, error) {
	return d.values.append(dst, values, n)
}

// AppendFirst appends the first of the n values of a column. The error wraps ErrDamaged.
func (d *ColumnDecoder) AppendFirst(dst []float64, values []byte, n, first int) ([]float64, error) {
	return d.values.appendFirst(dst, values, n, first)
}

// HadRare reports whether the last column had rare values. Only these can be NaN.
func (d *ColumnDecoder) HadRare() bool { return d.values.rare.values > 0 }

// AppendTimes appends the timestamps of a Floats chunk. The error wraps ErrDamaged.
func (c *Chunk) AppendTimes(dst []int64) ([]int64, error) {
	from := len(dst)
	var p plainColumn
	if p.read(c.Times, c.Rows) && p.scale == 0 && p.ascends() && p.first == c.MinTime && p.first <= c.MaxTime {
		all := slices.Grow(dst, c.Rows)[:from+c.Rows]
		if p.times(all[from:]); all[len(all)-1] == c.MaxTime {
			return all, nil
		}
	}
	dst, err := readTimes(dst, c.Times, c.Rows, "column of timestamps")
	if err != nil {
		return nil, err
	}
	return dst, checkAscending(dst[from:], c.MinTime, c.MaxTime)
}

// AppendTimesUpTo is AppendTimes, but may leave out timestamps after one. It appends at least one.
func (c *Chunk) AppendTimesUpTo(dst []int64, maxt int64) ([]int64, error) {
	const spareRows = 4 // scrapes are nearly regular, so the guess is right or nearly so
	var p plainColumn
	if maxt >= c.MaxTime || !p.read(c.Times, c.Rows) || p.scale != 0 || !p.ascends() || p.first != c.MinTime {
		return c.AppendTimes(dst)
	}
	share := max(float64(maxt)-float64(c.MinTime), 0) / (float64(c.MaxTime) - float64(c.MinTime))
	if share < 1 {
		n := min(int(share*float64(c.Rows))+spareRows, c.Rows)
		some := slices.Grow(dst, n)[:len(dst)+n]
		if p.times(some[len(dst):]); some[len(some)-1] > maxt && some[len(some)-1] <= c.MaxTime {
			return some, nil
		}
	}
	return c.AppendTimes(dst)
}

// MayBeConstant reports whether all values of a column may be equal, apart from rare ones such as stale markers.
func MayBeConstant(values []byte) bool {
	return len(values) > 0 && (shape(values[0]&shapeMask) == constant || values[0]>>headShift == headNone)
}

// GapsAtMost reports whether the head of a Floats chunk shows that no sample is more than some ms after the one before.
func (c *Chunk) GapsAtMost(ms int64) bool {
	var p plainColumn
	return p.read(c.Times, c.Rows) && p.ascends() && (p.base+1<<p.width-1)*p.factor <= ms
}
