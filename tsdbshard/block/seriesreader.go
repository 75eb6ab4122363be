package block

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/base/cursor"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// SeriesReader reads series of a tenant by their refs. Ascending refs are fastest. It
// is for one goroutine. The block must be retained.
type SeriesReader struct {
	index *indexReader
	names []string // the selected label names
	// except selects all labels but those in names.
	except bool
	wanted []pairRange

	ref    uint32
	pairs  []uint32
	shapes []uint32
	page   currentPage
}

// pairRange is the numbers of a name's label pairs, end exclusive.
type pairRange struct{ first, end uint32 }

// SeriesReader returns a reader that selects the labels in names or, with except, all
// others.
func (t *CanonicalTenant) SeriesReader(names []string, except bool) (*SeriesReader, error) {
	all, err := t.labelNames()
	if err != nil {
		return nil, err
	}
	s := &SeriesReader{index: &indexReader{t: t, names: all, values: make([]*valuesPage, len(all))}, names: names, except: except}
	for _, name := range names {
		if n := s.index.name(name); n != nil {
			s.wanted = append(s.wanted, pairRange{n.first, n.first + n.values})
		}
	}
	return s, nil
}

// read reads the row of a series, unless it was the last one read.
func (s *SeriesReader) read(ref uint32) error {
	if s.ref == ref {
		return nil
	}
	number, err := s.index.t.number(uint64(ref))
	if err != nil {
		return err
	}
	row, err := s.index.rowLocked(number) // no other goroutine uses this index
	if err != nil {
		return err
	}
	c := cursor.Cursor{B: row}
	s.pairs = readPairs(&c, s.pairs[:0], s.index.t.entry.pairs)
	s.shapes = readShapeRuns(&c, s.shapes[:0])
	if c.Bad {
		return s.index.damaged(number, "row")
	}
	s.ref = ref
	return nil
}

// AppendPairs appends the numbers of a series' selected labels. Equal labels have equal
// numbers.
func (s *SeriesReader) AppendPairs(dst []uint32, ref uint32) ([]uint32, error) {
	if len(s.wanted) == 0 && !s.except {
		return dst, nil
	}
	if err := s.read(ref); err != nil {
		return nil, err
	}
	for _, p := range s.pairs {
		if s.counts(p) {
			dst = append(dst, p)
		}
	}
	return dst, nil
}

func (s *SeriesReader) counts(pair uint32) bool {
	for _, r := range s.wanted {
		if pair >= r.first && pair < r.end {
			return !s.except
		}
	}
	return s.except
}

// Labels returns a series' selected labels.
func (s *SeriesReader) Labels(ref uint32) (labels.Labels, error) {
	var b labels.ScratchBuilder
	err := s.index.labelsOf(uint64(ref), func(name int, pair uint32) error {
		text := s.index.names[name].name
		if slices.Contains(s.names, text) == s.except {
			return nil
		}
		value, err := s.index.valueLocked(name, pair)
		b.Add(text, value)
		return err
	})
	return b.Labels(), err
}

// AppendLabels appends all labels of a series as canonical bytes.
func (s *SeriesReader) AppendLabels(dst []byte, ref uint32) ([]byte, error) {
	if err := s.read(ref); err != nil {
		return nil, err
	}
	names, name := s.index.names, 0
	for _, p := range s.pairs {
		for p >= names[name].first+names[name].values { // the names have all pairs of the tenant
			name++
		}
		value, err := s.index.valueLocked(name, s.index.t.entry.firstPair+p)
		if err != nil {
			return nil, err
		}
		dst = wire.AppendLabel(dst, names[name].name, value)
	}
	return dst, nil
}

// UseBuffer makes AppendChunks read pages into a buffer, unless they are cached. The values of
// its chunks are then valid only until its next call. With nil, it caches pages again.
func (s *SeriesReader) UseBuffer(b *PageBuffer) { s.page = currentPage{buffer: b} }

// AppendChunks appends the chunks of a series that overlap the tenant's time range.
// They alias pages.
func (s *SeriesReader) AppendChunks(dst []chunk.Chunk, ref uint32) ([]chunk.Chunk, error) {
	if err := s.read(ref); err != nil {
		return nil, err
	}
	t := s.index.t
	walk := newChunkWalk(t.f, t.cache, t.cache, t.entry.firstSeries+ref-1, s.shapes)
	walk.current, walk.shapes = &s.page, s.index.shapes
	n := len(dst)
	dst = slices.Grow(dst, len(s.shapes)+1)[:n+len(s.shapes)+1] // the walk fails if there are more
	for {
		c := &dst[n]
		if ok, err := walk.read(c); err != nil || !ok {
			s.index.shapes = walk.shapes
			return dst[:n], err
		}
		if c.MinTime <= t.maxt && c.MaxTime >= t.mint {
			n++
		}
	}
}
