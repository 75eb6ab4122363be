package tsdbshard

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/quorate/quorate/internal/query/selection"
	"github.com/quorate/quorate/tsdbshard/internal/slab"
)

// listBlockBytes is the size at which a block of a long list is closed. A search
// decodes half a block on average, in 0.2 µs.
const listBlockBytes = 192

// listHead is an append-only list of ascending numbers. Its 12 bytes suffice for most
// lists: one number, consecutive numbers, or any two. A longer list is in a longList.
// The zero head is the empty list.
type listHead struct {
	first uint32
	// last is the last number of a headRun or headPair. A list that moves to a longList
	// does not change it.
	last uint32
	more uint32 // headRun, headPair, or the number of a longList plus headLong
}

const (
	headEmpty = iota
	headRun   // first, first + 1, ... last
	headPair  // first and last
	headLong
)

// longList stores a list as runs of consecutive numbers. The series of a scrape get
// consecutive refs, so they cost nothing in the lists of the labels that they all
// share.
//
// Closed blocks are in a slab. The contents of blocks and open never change, so copies
// of the slice headers together with the last run are a snapshot.
type longList struct {
	blocks     []listBlock
	open       []byte // runs since the last block, see appendRun
	openEnd    uint32 // end of the last run in open
	start, end uint32 // the last run, stored in neither yet; end is exclusive
	total      uint32 // numbers in blocks and open
}

// listBlock is a closed block.
type listBlock struct {
	first uint32
	upTo  uint32   // number of list entries up to the block's end
	at    slab.Pos // uvarint length, runs
}

// idLists are lists of ascending numbers in shared memory.
type idLists struct {
	slab *slab.Slab
	long []*longList
}

// append appends a number that is greater than all in the list. Until the next call, an increment of
// runEnd appends the next number, unless it is nil.
func (s *idLists) append(h *listHead, id uint32) (runEnd *uint32) {
	switch h.more {
	case headEmpty:
		*h = listHead{first: id, last: id, more: headRun}
		return &h.last
	case headRun:
		if id == h.last+1 {
			h.last = id
			return &h.last
		}
		if h.first == h.last {
			h.last, h.more = id, headPair
			return nil
		}
		s.goOn(h, &longList{start: h.first, end: h.last + 1})
	case headPair:
		l := &longList{start: h.first, end: h.first + 1}
		l.append(s.slab, h.last)
		s.goOn(h, l)
	}
	l := s.long[h.more-headLong]
	l.append(s.slab, id)
	return &l.end
}

func (s *idLists) goOn(h *listHead, l *longList) {
	h.more = headLong + uint32(len(s.long))
	s.long = append(s.long, l)
}

// snapshot returns the list of the numbers below cut. The memory it refers to never
// changes.
func (s *idLists) snapshot(h *listHead, cut uint32) idList {
	switch h.more {
	case headEmpty:
		return idList{}
	case headRun:
		return idList{start: h.first, end: h.last + 1, cut: cut}
	case headPair:
		return idList{single: true, first: h.first, start: h.last, end: h.last + 1, total: 1, cut: cut}
	}
	return s.long[h.more-headLong].snapshot(s.slab, cut)
}

func (l *longList) append(s *slab.Slab, id uint32) {
	if id == l.end && l.start < l.end {
		l.end++
		return
	}
	if l.start < l.end {
		l.closeRun(s)
	}
	l.start, l.end = id, id+1
}

// bytes returns the memory of the list's slices.
func (l *longList) bytes() int64 { return int64(cap(l.open)) + int64(cap(l.blocks))*listBlockSize }

// closeRun moves the last run to the open block.
func (l *longList) closeRun(s *slab.Slab) {
	n := l.end - l.start
	room, open := cap(l.open), len(l.open)
	l.open = appendRun(l.open, l.openEnd, l.start, n)
	l.openEnd = l.end
	l.total += n
	s.Beside += int64(cap(l.open) - room)
	s.Due += int64(len(l.open) - open)
	if len(l.open) >= listBlockBytes {
		l.closeBlock(s)
	}
}

// closeBlock moves the open block to the slab.
func (l *longList) closeBlock(s *slab.Slab) {
	s.Beside -= l.bytes()
	s.Due -= int64(len(l.open))
	first, _, _, _ := cutRun(l.open, 0)
	var size [binary.MaxVarintLen64]byte
	k := binary.PutUvarint(size[:], uint64(len(l.open)))
	at, block := s.Alloc(k + len(l.open))
	copy(block[copy(block, size[:k]):], l.open)
	l.blocks = append(l.blocks, listBlock{first: first, upTo: l.total, at: at})
	l.open, l.openEnd = nil, 0 // a snapshot may refer to the bytes
	s.Beside += l.bytes()
}

// appendRun appends a run of n numbers from start on. It writes uvarint (start minus
// the end of the previous run) << 1. If n is greater than 1, it adds 1 to that and
// appends uvarint n minus 2. The first run of a block counts from 0.
func appendRun(dst []byte, before, start, n uint32) []byte {
	gap := uint64(start-before) << 1
	if n == 1 {
		return binary.AppendUvarint(dst, gap)
	}
	return binary.AppendUvarint(binary.AppendUvarint(dst, gap|1), uint64(n-2))
}

// cutRun cuts the first run off a block's runs. ok is false if appendRun cannot have
// written the bytes.
func cutRun(b []byte, before uint32) (start, end uint32, rest []byte, ok bool) {
	var u uint64
	if len(b) > 0 && b[0] < 0x80 {
		u, b = uint64(b[0]), b[1:]
	} else {
		n := 0
		if u, n = binary.Uvarint(b); n <= 0 {
			return 0, 0, nil, false
		}
		b = b[n:]
	}
	start = before + uint32(u>>1)
	if u&1 == 0 {
		return start, start + 1, b, true
	}
	if len(b) > 0 && b[0] < 0x80 {
		return start, start + 2 + uint32(b[0]), b[1:], true
	}
	more, n := binary.Uvarint(b)
	if n <= 0 {
		return 0, 0, nil, false
	}
	return start, start + 2 + uint32(more), b[n:], true
}

func (l *longList) snapshot(s *slab.Slab, cut uint32) idList {
	return idList{slab: s.Blocks, blocks: l.blocks, open: l.open, start: l.start, end: l.end, total: l.total, cut: cut}
}

// idList is a snapshot of a list.
type idList struct {
	slab   [][]byte
	blocks []listBlock
	open   []byte
	// single reports that the list consists of first and the last run, without blocks.
	single     bool
	first      uint32
	start, end uint32 // the last run
	total      uint32 // numbers before it
	cut        uint32 // numbers from here on are not in the snapshot
}

// count returns how many numbers the snapshot has.
func (l *idList) count() int {
	if l.cut > l.start {
		return int(l.total + min(l.end, l.cut) - l.start)
	}
	// Blocks that end below the cut need not be decoded.
	c := l.runs()
	n := 0
	if i := sort.Search(len(l.blocks), func(i int) bool { return l.blocks[i].first >= l.cut }); i > 1 {
		n = int(l.blocks[i-2].upTo)
		c.stage = i - 1
	}
	for c.next() {
		n += int(c.end - c.start)
	}
	return n
}

// runs returns a cursor before the snapshot's first run.
func (l *idList) runs() runCursor {
	c := runCursor{list: *l}
	if l.single {
		c.stage = stageSingle
	}
	return c
}

const stageSingle = -1

// runCursor walks the runs of a snapshot.
type runCursor struct {
	list idList
	// stage is the part that comes next: stageSingle, or a block, then the open block,
	// the last run, and the end.
	stage int
	rest  []byte // rest of the current block
	prior uint32 // end of the run before rest

	start, end uint32 // the current run
}

// next moves to the next run.
func (c *runCursor) next() bool {
	for {
		if len(c.rest) > 0 {
			var ok bool
			if c.start, c.end, c.rest, ok = cutRun(c.rest, c.prior); !ok {
				return c.stop()
			}
			c.prior = c.end
			return c.bounded()
		}
		l := &c.list
		switch at := c.stage - len(l.blocks); {
		case c.stage == stageSingle:
			c.start, c.end = l.first, l.first+1
			c.stage = len(l.blocks) + 1
			return c.bounded()
		case at < 0:
			b := l.blocks[c.stage].at.From(l.slab)
			n, k := binary.Uvarint(b)
			c.rest, c.prior = b[k:k+int(n)], 0
		case at == 0:
			c.rest, c.prior = l.open, 0
		case at == 1:
			c.start, c.end = l.start, l.end
			c.stage++
			return c.bounded()
		default:
			return c.stop()
		}
		c.stage++
	}
}

// bounded cuts the run off at the snapshot's end.
func (c *runCursor) bounded() bool {
	if c.end > c.list.cut {
		c.end = c.list.cut
	}
	if c.start >= c.end {
		return c.stop()
	}
	return true
}

func (c *runCursor) stop() bool {
	c.stage, c.rest = len(c.list.blocks)+2, nil
	c.start, c.end = 0, 0
	return false
}

// seek moves to the first run with a number at or past id, and cuts off the numbers
// before id.
func (c *runCursor) seek(id uint32) bool {
	if c.end <= id {
		c.skip(id)
		for {
			if !c.next() {
				return false
			}
			if c.end > id {
				break
			}
		}
	}
	c.start = max(c.start, id)
	return true
}

// skip skips blocks that end before id.
func (c *runCursor) skip(id uint32) {
	l := &c.list
	if c.stage > len(l.blocks)+1 {
		return
	}
	if id >= l.start {
		c.stage, c.rest = len(l.blocks)+1, nil
		return
	}
	if c.stage < 0 || c.stage >= len(l.blocks) || l.blocks[c.stage].first > id {
		return
	}
	ahead := l.blocks[c.stage:]
	if n := sort.Search(len(ahead), func(i int) bool { return ahead[i].first > id }); n > 0 {
		c.stage, c.rest = c.stage+n-1, nil
	}
}

// appendAll appends the snapshot's numbers to dst.
func (l *idList) appendAll(dst []uint32) []uint32 {
	dst = slices.Grow(dst, l.count())
	for c := l.runs(); c.next(); {
		for id := c.start; id < c.end; id++ {
			dst = append(dst, id)
		}
	}
	return dst
}

// eachRunIn yields the runs that the snapshot and a set have in common, until yield returns false.
func (l *idList) eachRunIn(within selection.Set, yield func(start, end uint32) bool) {
	for c := l.runs(); len(within) > 0 && c.seek(within[0].Start); {
		end := within[0].End
		for c.end < end {
			if !yield(c.start, c.end) || !c.next() {
				return
			}
		}
		if c.start < end && !yield(c.start, end) {
			return
		}
		within = within[1:].Seek(c.start)
	}
}

// overlaps reports whether the snapshot has a number of a set.
func (l *idList) overlaps(set selection.Set) (found bool) {
	l.eachRunIn(set, func(_, _ uint32) bool {
		found = true
		return false
	})
	return found
}
