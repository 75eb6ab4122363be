package block

import "slices"

// keyedRow is the position of a row in its stripe, with the key by which it is sorted.
type keyedRow struct{ key, row uint32 }

// rowOrder sorts the rows of a stripe by a radix sort. With millions of series, a flush has few
// samples of each, and comparing the rows would cost more than writing them.
type rowOrder struct{ sorted, spare []keyedRow }

// by returns the rows in the order of a key. Those with equal keys keep their order. The result is
// valid until the next call.
func (o *rowOrder) by(rows []stripeRow, key func(*stripeRow) uint32) []keyedRow {
	n := len(rows)
	o.sorted, o.spare = slices.Grow(o.sorted[:0], n)[:n], slices.Grow(o.spare[:0], n)[:n]
	var differing uint32 // the bits that are not the same in all keys
	for i := range rows {
		o.sorted[i] = keyedRow{key: key(&rows[i]), row: uint32(i)}
		differing |= o.sorted[i].key ^ o.sorted[0].key
	}
	for shift := 0; shift < 32; shift += 8 {
		if byte(differing>>shift) != 0 {
			o.sortByByte(shift)
		}
	}
	return o.sorted
}

// sortByByte is a stable counting sort by one byte of the keys.
func (o *rowOrder) sortByByte(shift int) {
	var next [256]int
	for _, r := range o.sorted {
		next[byte(r.key>>shift)]++
	}
	start := 0
	for digit, count := range &next {
		next[digit] = start
		start += count
	}
	for _, r := range o.sorted {
		digit := byte(r.key >> shift)
		o.spare[next[digit]] = r
		next[digit]++
	}
	o.sorted, o.spare = o.spare, o.sorted
}
