package tsdbshard

import (
	"encoding/binary"
	"unsafe"

	"github.com/quorate/quorate/internal/wire"
)

const (
	slabFirstBlock = 4 << 10 // small, so that an idle shard costs nothing
	slabBlockBits  = 20
	slabMaxBlock   = 1 << slabBlockBits
	// slabFull is the number of blocks at which a slab counts as full. The positions that
	// are left suffice for one series, or for the floats of one batch.
	slabFull = 1<<(32-slabBlockBits) - 256
)

// slabPos is the position of bytes in a slab: block number and offset. Zero means none.
type slabPos uint32

// slab stores many byte strings in few allocations. It is append-only. A copy of the
// blocks slice is valid for every position returned before the copy, whatever is
// appended later, so readers need only that copy.
type slab struct {
	blocks [][]byte
	used   int   // bytes used in the last block
	bytes  int64 // sum of the lengths of all blocks
	// beside is the memory that the slab's users have allocated outside of it.
	beside int64
	// due are the bytes of open list blocks, which move into the slab when they are closed.
	due int64
}

// alloc reserves n bytes. Callers must check regularly whether the slab is full.
func (s *slab) alloc(n int) (slabPos, []byte) {
	last := len(s.blocks) - 1
	if last < 0 || len(s.blocks[last])-s.used < n || s.used >= slabMaxBlock {
		size := min(max(slabFirstBlock, int(s.bytes)), slabMaxBlock)
		// Add one byte: the first byte of the first block is unused, so that no
		// position is zero.
		s.blocks = append(s.blocks, make([]byte, max(size, n+1)))
		last++
		s.bytes += int64(len(s.blocks[last]))
		s.used = 0
		if last == 0 {
			s.used = 1
		}
	}
	at := s.used
	s.used += n
	return slabPos(last<<slabBlockBits | at), s.blocks[last][at : at+n : at+n]
}

// full reports whether nothing more should be appended.
func (s *slab) full() bool { return len(s.blocks) >= slabFull }

// add copies b into the slab.
func (s *slab) add(b []byte) (slabPos, []byte) {
	at, kept := s.alloc(len(b))
	copy(kept, b)
	return at, kept
}

// addBytes copies b into the slab, prefixed with its uvarint length.
func (s *slab) addBytes(b []byte) slabPos {
	var head [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(head[:], uint64(len(b)))
	at, kept := s.alloc(n + len(b))
	copy(kept[copy(kept, head[:n]):], b)
	return at
}

// from returns the bytes of the block from a position to the block's end.
func (p slabPos) from(blocks [][]byte) []byte {
	return blocks[p>>slabBlockBits][p&(slabMaxBlock-1):]
}

// bytes returns the bytes that addBytes stored at a position.
func (p slabPos) bytes(blocks [][]byte) []byte {
	b := p.from(blocks)
	from, to := wire.BytesSpan(b)
	return b[from:to:to]
}

// textOf returns immutable bytes as a string without copying them. Callers pass bytes
// of slabs and pages, which are never overwritten once they are readable.
func textOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
