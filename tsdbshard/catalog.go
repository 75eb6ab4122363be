package tsdbshard

import (
	"encoding/binary"
	"iter"
	"runtime"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/internal/slab"
)

// catalog holds the immutable data of all series below next: their tenants and labels.
// It is a copy of slice headers, valid forever and for any number of goroutines,
// whatever the table defines later.
type catalog struct {
	next      uint32 // refs from here on are not in the catalog
	nextLabel uint32 // labels from here on are not in the catalog
	slab      [][]byte
	rows      []*[pageRows]tableRow
	labels    []*[labelPageRows]labelRow
	names     []*labelName
}

// catalog returns the catalog of the series defined so far.
func (t *table) catalog() catalog {
	l := &t.labels
	return catalog{next: t.next, nextLabel: l.next, slab: t.slab.Blocks, rows: t.rows, labels: l.pages, names: l.names}
}

// ids returns an iterator over the numbers of a series' labels, and the index of the
// series' tenant.
func (c *catalog) ids(ref uint32) (it labelIDs, tenant uint32) {
	it.rest = c.rows[ref>>pageBits][ref&pageMask].labels.From(c.slab)
	tenant = it.uvarint()
	it.left = it.uvarint()
	return it, tenant
}

// idsAtOnce is the number of series whose labels are loaded side by side.
const idsAtOnce = 32

// eachIDs yields the index of each ref and the numbers of its labels, which are valid until the next.
// The series of a metric lie far apart. Short loops let the processor wait for many of them at once.
func (c *catalog) eachIDs(refs []uint32) iter.Seq2[int, []uint32] {
	return func(yield func(int, []uint32) bool) {
		var (
			places [idsAtOnce]slab.Pos
			firsts [idsAtOnce]byte
			ids    []uint32
		)
		for from := 0; from < len(refs); from += idsAtOnce {
			some := refs[from:min(from+idsAtOnce, len(refs))]
			for i, ref := range some {
				places[i] = c.rows[ref>>pageBits][ref&pageMask].labels
			}
			for i := range some {
				firsts[i] = places[i].From(c.slab)[0]
			}
			for i := range some {
				record, at := places[i].From(c.slab), 1
				if firsts[i] >= 0x80 { // the tenant's index is longer
					_, at = slab.Uvarint(record, 0)
				}
				n, at := slab.Uvarint(record, at)
				ids = slices.Grow(ids[:0], int(n))[:n]
				for k := range ids {
					n, at = slab.Uvarint(record, at)
					ids[k] = uint32(n)
				}
				if !yield(from+i, ids) {
					return
				}
			}
		}
	}
}

// tenantOf returns the index of a series' tenant.
func (c *catalog) tenantOf(ref uint32) uint32 {
	_, tenant := c.ids(ref)
	return tenant
}

const metricName = "__name__"

// metricOf returns the number of the label with a series' metric name, or 0 if it has none.
func (c *catalog) metricOf(ref uint32) uint32 {
	it, _ := c.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		if c.name(id) == metricName {
			return id
		}
	}
	return 0
}

// labelIDs walks the numbers of a series' labels in the order of their names.
type labelIDs struct {
	rest []byte
	left uint32
}

func (it *labelIDs) uvarint() uint32 {
	if b := it.rest[0]; b < 0x80 {
		it.rest = it.rest[1:]
		return uint32(b)
	}
	u, n := binary.Uvarint(it.rest)
	it.rest = it.rest[n:]
	return uint32(u)
}

// next returns the next label's number, and whether there is one.
func (it *labelIDs) next() (uint32, bool) {
	if it.left == 0 {
		return 0, false
	}
	it.left--
	return it.uvarint(), true
}

func (c *catalog) label(id uint32) *labelRow {
	return &c.labels[id>>labelPageBits][id&labelPageMask]
}

// name returns the name of a label.
func (c *catalog) name(id uint32) string { return c.names[c.label(id).name].text }

// value returns the value of a label. It aliases the slab, which keeps it.
func (c *catalog) value(id uint32) string { return slab.Text(c.label(id).value.Bytes(c.slab)) }

// prefetch brings the values of some labels into the processor's cache. Its loops are short, as in eachIDs.
func (c *catalog) prefetch(ids []uint32) {
	var places [2 * idsAtOnce]slab.Pos
	var sum byte
	for some := range slices.Chunk(ids, len(places)) {
		for i, id := range some {
			places[i] = c.label(id).value
		}
		for _, at := range places[:len(some)] {
			sum += at.From(c.slab)[0]
		}
	}
	runtime.KeepAlive(sum) // or the compiler would drop the loads
}

// appendCanonical appends the canonical labels of a series.
func (c *catalog) appendCanonical(dst []byte, ref uint32) []byte {
	it, _ := c.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		dst = wire.AppendLabel(dst, c.name(id), c.value(id))
	}
	return dst
}

// addLabels adds the labels of a series to a builder, which copies them.
func (c *catalog) addLabels(b *labels.ScratchBuilder, ref uint32) {
	it, _ := c.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		b.Add(c.name(id), c.value(id))
	}
}

// labelSet returns the labels of a series.
func (c *catalog) labelSet(ref uint32) labels.Labels {
	var b labels.ScratchBuilder
	c.addLabels(&b, ref)
	return b.Labels()
}

// compareIDs orders the rest of two label sets of one tenant as labels.Compare does: pair by
// pair, name before value, a prefix before its continuation. Equal labels have equal numbers,
// so only the first differing pair is compared as text.
func (c *catalog) compareIDs(x, y labelIDs) int {
	for {
		i, more := x.next()
		j, too := y.next()
		switch {
		case !more && !too:
			return 0
		case !more:
			return -1
		case !too:
			return 1
		case i == j:
			continue
		}
		return c.compareLabels(i, j)
	}
}
