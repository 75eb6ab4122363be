package tsdbshard

const (
	// maxSegment is how many values a segment holds before it is split in two. It
	// bounds how many slots one insert moves, whatever the size of the index.
	maxSegment = 4096
	// maxDepth bounds the directory: 1<<18 segments hold a billion numbers.
	maxDepth = 18
	// minSlots is the size of the first segment.
	minSlots = 16
	// hashesAtOnce is how many hashes are prefetched together.
	hashesAtOnce = 64
)

// hashIndex finds numbers by the hash of their keys. It uses extendible hashing over
// segments with open addressing. A slot takes 8 bytes and at least 58 % of the slots
// are in use; a Go map takes twice the memory. An insert never moves more than one
// segment, while a table that doubles moves millions of slots while readers wait. The
// caller resolves equal hashes.
type hashIndex struct {
	directory []*hashSegment // by the upper depth bits of the hash
	depth     uint
	slots     int // of all segments
	// loaded keeps the compiler from dropping the loads of prefetch.
	loaded uint64
}

// hashSegment holds the hashes that share its upper depth bits. They are in ascending
// order except for collisions, so growing takes one pass.
type hashSegment struct {
	slots []uint64 // hash << 32 | number + 1; 0 is free
	used  int
	depth uint
}

// home is the first slot in which a hash is looked up.
func (s *hashSegment) home(hash uint32) int {
	return int(uint64(hash<<s.depth) * uint64(len(s.slots)) >> 32)
}

func (s *hashSegment) put(slot uint64) {
	at := s.home(uint32(slot >> 32))
	for s.slots[at] != 0 {
		if at++; at == len(s.slots) {
			at = 0
		}
	}
	s.slots[at] = slot
	s.used++
}

// hashProbe walks the numbers stored under a hash.
type hashProbe struct {
	slots []uint64
	at    int
	hash  uint32
}

func (h *hashIndex) probe(hash uint32) hashProbe {
	if len(h.directory) == 0 {
		return hashProbe{}
	}
	s := h.directory[hash>>(32-h.depth)]
	return hashProbe{slots: s.slots, at: s.home(hash), hash: hash}
}

// next returns the next number with the hash, and whether there is one.
func (p *hashProbe) next() (uint32, bool) {
	for p.at < len(p.slots) {
		s := p.slots[p.at]
		if s == 0 {
			break
		}
		if p.at++; p.at == len(p.slots) {
			p.at = 0
		}
		if uint32(s>>32) == p.hash {
			return uint32(s) - 1, true
		}
	}
	return 0, false
}

// fill adds to an empty index each position of hashes under its hash. It deals them out to the segments
// first, so that each is built in the processor's cache. It stops at an error of alike, which gets
// the numbers that have one hash.
func (h *hashIndex) fill(hashes []uint32, alike func(first, second uint32) error) error {
	for len(hashes)>>h.depth > maxSegment && h.depth < maxDepth {
		h.depth++
	}
	counts, shift := make([]int, 1<<h.depth), 32-h.depth
	for _, hash := range hashes {
		counts[hash>>shift]++
	}
	for _, n := range counts {
		s := &hashSegment{slots: make([]uint64, max(n+n/2, minSlots)), depth: h.depth}
		h.directory, h.slots = append(h.directory, s), h.slots+len(s.slots)
	}
	for number, hash := range hashes {
		s := h.directory[hash>>shift]
		s.slots[s.used] = uint64(hash)<<32 | uint64(number+1)
		s.used++
	}
	var dealt []uint64
	for _, s := range h.directory {
		dealt = append(dealt[:0], s.slots[:s.used]...)
		clear(s.slots)
		for _, slot := range dealt {
			p := hashProbe{slots: s.slots, at: s.home(uint32(slot >> 32)), hash: uint32(slot >> 32)}
			for first, ok := p.next(); ok; first, ok = p.next() {
				if err := alike(first, uint32(slot)-1); err != nil {
					return err
				}
			}
			s.slots[p.at] = slot
		}
	}
	return nil
}

// prefetch loads the first slots of hashes, so that the processor waits for all of them at once.
func (h *hashIndex) prefetch(hashes []uint32) {
	if len(h.directory) == 0 {
		return
	}
	for _, hash := range hashes {
		s := h.directory[hash>>(32-h.depth)]
		h.loaded += s.slots[s.home(hash)]
	}
}

// insert adds a number, below 1<<32 - 1, under a hash.
func (h *hashIndex) insert(hash, number uint32) {
	if len(h.directory) == 0 {
		h.directory = []*hashSegment{{slots: make([]uint64, minSlots)}}
		h.slots = minSlots
	}
	s := h.directory[hash>>(32-h.depth)]
	for 8*(s.used+1) > 7*len(s.slots) {
		if s.used < maxSegment || s.depth == maxDepth {
			h.slots += len(s.slots) / 2
			s.grow()
			continue
		}
		h.split(s, hash)
		s = h.directory[hash>>(32-h.depth)]
	}
	s.put(uint64(hash)<<32 | uint64(number+1))
}

// grow makes the segment half as large again.
func (s *hashSegment) grow() {
	old := s.slots
	s.slots, s.used = make([]uint64, len(old)+len(old)/2), 0
	for _, slot := range old {
		if slot != 0 {
			s.put(slot)
		}
	}
}

// split replaces a segment by two, with one more bit of depth each.
func (h *hashIndex) split(s *hashSegment, hash uint32) {
	if s.depth == h.depth {
		doubled := make([]*hashSegment, 2*len(h.directory))
		for i := range doubled {
			doubled[i] = h.directory[i/2]
		}
		h.directory, h.depth = doubled, h.depth+1
	}
	depth := s.depth + 1
	// A little more room than half needs: both will grow.
	size := s.used/2 + s.used/4
	low := &hashSegment{slots: make([]uint64, size), depth: depth}
	high := &hashSegment{slots: make([]uint64, size), depth: depth}
	for _, slot := range s.slots {
		if slot == 0 {
			continue
		}
		half := low
		if slot>>(64-depth)&1 == 1 {
			half = high
		}
		if 8*(half.used+1) > 7*len(half.slots) {
			half.grow()
		}
		half.put(slot)
	}
	h.slots += len(low.slots) + len(high.slots) - len(s.slots)
	// The segment's place in the directory is a run of entries.
	first := int(hash>>(32-s.depth)) << (h.depth - s.depth)
	half := 1 << (h.depth - depth)
	for i := range half {
		h.directory[first+i] = low
		h.directory[first+half+i] = high
	}
}

// bytes returns the memory that the index takes.
func (h *hashIndex) bytes() int64 { return 8 * int64(len(h.directory)+h.slots) }
