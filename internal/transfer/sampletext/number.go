package sampletext

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strconv"
)

// Numbers are most of the work of a raw read. So they are written eight digits at a time, into a
// Field, which needs no checks of bounds. BenchmarkNumbers compares that with strconv.

// FieldBytes is more than any number or time takes with the punctuation around it.
const FieldBytes = 32

// Field is space for a number. A function that puts one may overwrite the rest of it.
type Field = [FieldBytes]byte

// Spare extends a buffer by space for some fields and returns it with its former length.
func Spare(to []byte, fields int) (_ []byte, at int) {
	return slices.Grow(to, fields*FieldBytes)[:len(to)+fields*FieldBytes], len(to)
}

// zeros turns eight digits into text.
const zeros = 0x3030303030303030

// digits returns the eight digits of a number below 1e8, the first in the lowest byte. It divides
// the halves of a word, and then its quarters, by one multiplication each.
func digits(n uint64) uint64 {
	high := n * 109951163 >> 40 // n / 10000
	halves := high | (n-high*10000)<<32
	high = halves * 10486 >> 20 & 0x7f0000007f // / 100
	quarters := high | (halves-high*100)<<16
	high = quarters * 103 >> 10 & 0x000f000f000f000f // / 10
	return high | (quarters-high*10)<<8
}

// lengthOf returns the number of digits of a number below 1e8. It seldom changes within a series, so
// the processor predicts these branches, and goes on before the digits are known.
func lengthOf(n uint64) int {
	switch {
	case n >= 1e7:
		return 8
	case n >= 1e6:
		return 7
	case n >= 1e5:
		return 6
	case n >= 1e4:
		return 5
	case n >= 1e3:
		return 4
	case n >= 1e2:
		return 3
	case n >= 10:
		return 2
	}
	return 1
}

// PutInt writes an integer and returns its length.
func PutInt(to *Field, number int64) int {
	switch n := uint64(number); {
	case n < 1e8:
		size := lengthOf(n)
		binary.LittleEndian.PutUint64(to[:], (digits(n)|zeros)>>(-8*size&56))
		return size
	case n < 1e16:
		at := PutInt(to, int64(n/1e8))
		binary.LittleEndian.PutUint64(to[at&15:], digits(n%1e8)|zeros)
		return at + 8
	}
	return len(strconv.AppendInt(to[:0], number, 10))
}

// PutFloat writes the shortest text that is read as the same float, as Prometheus' API does, and
// returns its length.
func PutFloat(to *Field, v float64) int {
	whole := int64(v)
	if uint64(whole) < 1<<53 && math.Float64bits(float64(whole)) == math.Float64bits(v) {
		return PutInt(to, whole)
	}
	// No two decimals of up to 15 digits are the same float. So one that gives v is its shortest text.
	scale, padding := int64(1e8), int64(1)
	if v >= 1e9 {
		scale, padding = 1e3, 1e5
	} else if v >= 1e7 {
		scale, padding = 1e6, 1e2
	}
	if units := int64(v*float64(scale) + 0.5); v >= 1e-6 && v < 1e12 && float64(units)/float64(scale) == v {
		at, fraction := PutInt(to, whole)&15, digits(uint64((units-whole*scale)*padding))
		to[at] = '.'
		binary.LittleEndian.PutUint64(to[at+1:], fraction|zeros)
		return at + 9 - bits.LeadingZeros64(fraction)>>3
	}
	if size := math.Abs(v); size != 0 && (size < 1e-6 || size >= 1e21) {
		return len(strconv.AppendFloat(to[:0], v, 'e', -1, 64))
	}
	return len(strconv.AppendFloat(to[:0], v, 'f', -1, 64))
}
