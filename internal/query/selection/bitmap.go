package selection

import "math/bits"

// Bitmap is a set of numbers below a limit, for random access.
type Bitmap []uint64

// NewBitmap returns a bitmap for the numbers below limit, with those of a set.
func NewBitmap(limit uint32, of Set) Bitmap {
	b := make(Bitmap, limit/64+1)
	for _, r := range of {
		b.Add(r.Start, r.End)
	}
	return b
}

// Add adds a run.
func (b Bitmap) Add(start, end uint32) {
	for start < end {
		n := min(64-start%64, end-start)
		b[start/64] |= (1<<n - 1) << (start % 64)
		start += n
	}
}

// Has reports whether the bitmap has a number.
func (b Bitmap) Has(n uint32) bool { return b[n/64]&(1<<(n%64)) != 0 }

// First returns the first number of a run that the bitmap has, or else end.
func (b Bitmap) First(start, end uint32) uint32 {
	for ; start < end; start += min(64-start%64, end-start) {
		if later := b[start/64] >> (start % 64); later != 0 {
			return min(start+uint32(bits.TrailingZeros64(later)), end)
		}
	}
	return end
}

// Set returns the numbers, each plus an offset.
func (b Bitmap) Set(offset uint32) (s Set) {
	for i, word := range b {
		s = s.appendWord(offset+64*uint32(i), word)
	}
	return s
}

// appendWord appends first+i for each bit i of a word.
func (s Set) appendWord(first uint32, word uint64) Set {
	for word != 0 {
		carried := word + word&-word // clears the lowest run of ones, and sets the bit after it
		s = s.Append(first+uint32(bits.TrailingZeros64(word)), first+uint32(bits.TrailingZeros64(carried)))
		word &= carried
	}
	return s
}
