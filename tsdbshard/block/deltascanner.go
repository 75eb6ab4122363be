package block

import "github.com/quorate/quorate/tsdbshard/chunk"

// DeltaScanner reads the chunks of many series of a delta block in a closed range of time.
// Ascending refs are fastest. It is for one goroutine.
type DeltaScanner struct {
	d          *Delta
	mint, maxt int64
	page       currentPage
	buffer     PageBuffer
	visited    int // the number of rows so far
	next       int // the page at which the last search ended

	rows   []scannedRow
	chunks []chunk.Chunk
	ends   []int // of each series' chunks
	// loaded keeps the compiler from dropping loads that only fill the processor's cache.
	loaded byte
}

// scannedRow is a row that a page may have.
type scannedRow struct {
	page   *samplesPage
	series int // its position among the refs
	row    int
	found  bool
}

// fewRows is for how many rows a scanner caches pages even if the cache is full.
const fewRows = 16

// Scanner returns a scanner of the chunks that overlap [mint, maxt], ms, both inclusive.
func (d *Delta) Scanner(mint, maxt int64) *DeltaScanner {
	return &DeltaScanner{d: d, mint: mint, maxt: maxt, buffer: PageBuffer{Overflow: true}}
}

// Find finds the chunks of a few dozen series. The series of one metric are far apart, so each
// step waits for memory. It takes a step for all series before the next, and they wait together.
func (s *DeltaScanner) Find(refs []uint32) error {
	pages := s.d.dir.sections[pageSamples].pages
	s.rows, s.chunks, s.ends = s.rows[:0], s.chunks[:0], s.ends[:0]
	if has := &s.d.dir.summary; has.MinTime > s.maxt || has.MaxTime < s.mint {
		s.endBefore(len(refs))
		return nil
	}
	for series, ref := range refs {
		for i := s.firstWith(pages, uint64(ref)); i < len(pages) && pages[i].first <= uint64(ref); i++ {
			if pages[i].mint > s.maxt || pages[i].maxt < s.mint {
				continue
			}
			if s.visited++; s.visited > fewRows {
				s.page.buffer = &s.buffer
			}
			p, err := s.page.samplesPage(s.d.file, s.d.cache, i)
			if err != nil {
				return err
			}
			if s.page.buffered {
				s.readRows(refs)
			}
			s.rows = append(s.rows, scannedRow{page: p, series: series})
			if from := len(s.chunks); s.page.buffered { // the next page overwrites it
				s.readRows(refs)
				own(s.chunks[from:])
			}
		}
	}
	s.readRows(refs)
	s.endBefore(len(refs))
	for i := range s.chunks {
		if c := &s.chunks[i]; len(c.Values) > 0 && len(c.Times) > 0 {
			s.loaded += c.Values[0] + c.Values[len(c.Values)/2] + c.Values[len(c.Values)-1] + c.Times[0] + c.Times[len(c.Times)-1]
		}
	}
	return nil
}

// firstWith searches the next few pages before all.
func (s *DeltaScanner) firstWith(pages []pageEntry, ref uint64) int {
	for end := min(s.next+4, len(pages)-1); s.next < end && pages[s.next].first < ref; s.next++ {
		if pages[s.next+1].first > ref {
			return s.next
		}
	}
	s.next = firstWith(pages, ref)
	return s.next
}

// readRows appends the chunks of the rows, and forgets these.
func (s *DeltaScanner) readRows(refs []uint32) {
	for i := range s.rows {
		r := &s.rows[i]
		r.row, r.found = r.page.find(refs[r.series])
	}
	for _, r := range s.rows {
		if r.found {
			s.loaded += r.page.heads[r.page.rows[r.row].head]
		}
	}
	for _, r := range s.rows {
		if s.endBefore(r.series); r.found {
			s.chunks = r.page.appendChunks(s.chunks, r.row, s.mint, s.maxt)
		}
	}
	s.rows = s.rows[:0]
}

// endBefore ends the chunks of all series before one.
func (s *DeltaScanner) endBefore(series int) {
	for len(s.ends) < series {
		s.ends = append(s.ends, len(s.chunks))
	}
}

// Chunks returns the chunks of the i-th series of the last Find. The slice is valid until the next.
// The bytes never change.
func (s *DeltaScanner) Chunks(i int) []chunk.Chunk {
	if i == 0 {
		return s.chunks[:s.ends[0]]
	}
	return s.chunks[s.ends[i-1]:s.ends[i]]
}
