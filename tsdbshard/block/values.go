package block

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"sort"

	"github.com/quorate/quorate/internal/base/cursor"
)

// A values page has the values of consecutive label pairs: uvarint first pair,
// uvarint number of pairs, for each the number of series that have it, for each
// the length of its value, then the values.

// valuesTarget is the size at which a page of values is closed, before
// compression.
const valuesTarget = 16 << 10

// valuesWriter writes label values into pages.
type valuesWriter struct {
	f      *fileWriter
	series []byte
	sizes  []byte
	values []byte
	body   []byte // scratch
	entry  pageEntry
	next   uint32 // number of the next pair
	last   string // value of the previous pair if it has the same name, else empty
}

// add adds a pair under the next number. The caller reports whether it is the first of
// its name.
func (w *valuesWriter) add(value string, series uint32, firstOfName bool) {
	if len(w.series)+len(w.sizes)+len(w.values)+len(value) > valuesTarget {
		w.flush()
	}
	if firstOfName {
		w.last = ""
	}
	if w.entry.rows == 0 {
		w.entry.first = uint64(w.next)
		// The key of a page that starts inside a name is the shortest prefix that
		// separates its first value from the previous one.
		if w.last != "" {
			w.entry.key = value[:commonPrefix(w.last, value)+1]
		}
	}
	w.series = binary.AppendUvarint(w.series, uint64(series))
	w.sizes = binary.AppendUvarint(w.sizes, uint64(len(value)))
	w.values = append(w.values, value...)
	w.last = value
	w.entry.rows++
	w.next++
}

func commonPrefix(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (w *valuesWriter) flush() {
	if w.entry.rows == 0 {
		return
	}
	b := binary.AppendUvarint(w.body[:0], w.entry.first)
	b = binary.AppendUvarint(b, uint64(w.entry.rows))
	b = append(append(append(b, w.series...), w.sizes...), w.values...)
	w.body = b
	w.entry.kind = pageValues
	w.f.writePage(w.entry, b, true)
	w.series, w.sizes, w.values = w.series[:0], w.sizes[:0], w.values[:0]
	w.entry = pageEntry{}
}

// valuesPage is a parsed values page.
type valuesPage struct {
	first  uint32 // number of the first pair
	series []uint32
	ends   []uint32 // the end of each value in text
	text   string
}

func (p *valuesPage) size() int { return len(p.text) + 8*len(p.ends) }

func (p *valuesPage) span() (first uint64, rows uint32) { return uint64(p.first), uint32(len(p.ends)) }

// has reports whether the page, which may be nil, has a pair.
func (p *valuesPage) has(number uint32) bool { return p != nil && number-p.first < uint32(len(p.ends)) }

func (p *valuesPage) value(i int) string {
	from := uint32(0)
	if i > 0 {
		from = p.ends[i-1]
	}
	return p.text[from:p.ends[i]]
}

func readValuesPage(body []byte) (*valuesPage, error) {
	c := cursor.Cursor{B: body}
	p := &valuesPage{first: readNumber(&c)}
	n := c.Count(3)
	if uint64(p.first)+uint64(n) > math.MaxUint32 {
		c.Fail()
	}
	p.series, p.ends = make([]uint32, 0, n), make([]uint32, 0, n)
	for range n {
		p.series = append(p.series, readNumber(&c))
	}
	end := uint64(0)
	for range n {
		end += c.Uvarint()
		if end > uint64(len(body)) {
			c.Fail()
			break
		}
		p.ends = append(p.ends, uint32(end))
	}
	p.text = string(c.Take(end))
	if n == 0 {
		c.Fail()
	}
	return p, c.Finish(ErrDamaged, "page")
}

// valuesPage returns the i-th values page.
func (f *file) valuesPage(c *Cache, i int) (*valuesPage, error) {
	return load(f, c, pageValues, i, readValuesPage)
}

// valuesPageOf returns the values page that contains a pair, given by its number in the
// block.
func (f *file) valuesPageOf(c *Cache, number uint32) (*valuesPage, error) {
	i, err := f.find(pageValues, uint64(number))
	if err != nil {
		return nil, err
	}
	p, err := f.valuesPage(c, i)
	if err == nil && number-p.first >= uint32(len(p.ends)) {
		err = f.at(pageValues, i, fmt.Errorf("%w: page ends before pair %d", ErrDamaged, number))
	}
	return p, err
}

// findValue returns the number, within the block, of the pair with a value. It searches
// the n pairs of a name, which start at first. series is how many have the pair, and 0 if there is none.
// number is then that of the next greater value, or the end of the name.
func (f *file) findValue(c *Cache, first, n uint32, value string) (number, series uint32, err error) {
	from, err := f.find(pageValues, uint64(first))
	if err != nil {
		return 0, 0, err
	}
	// Later pages start inside the name, so their keys belong to it.
	more := sort.Search(f.count(pageValues)-from-1, func(i int) bool {
		e, failed := f.entry(pageValues, from+1+i)
		err = cmp.Or(err, failed)
		return failed != nil || e.first >= uint64(first+n) || e.key > value
	})
	if err != nil {
		return 0, 0, err
	}
	p, err := f.valuesPage(c, from+more)
	if err != nil {
		return 0, 0, err
	}
	lo, hi := max(p.first, first), min(uint64(p.first)+uint64(len(p.ends)), uint64(first)+uint64(n))
	at := lo + uint32(sort.Search(int(hi)-int(lo), func(i int) bool { return p.value(int(lo-p.first)+i) >= value }))
	if uint64(at) >= hi || p.value(int(at-p.first)) != value {
		return at, 0, nil
	}
	return at, p.series[at-p.first], nil
}

// eachValue calls visit with the values of the n pairs from first on, until visit
// returns false.
func (f *file) eachValue(c *Cache, first, n uint32, visit func(number uint32, value string, series uint32) bool) error {
	for number := first; number-first < n; {
		p, err := f.valuesPageOf(c, number)
		if err != nil {
			return err
		}
		for i := int(number - p.first); i < len(p.ends) && number-first < n; i++ {
			if !visit(number, p.value(i), p.series[i]) {
				return nil
			}
			number++
		}
	}
	return nil
}
