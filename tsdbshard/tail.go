package tsdbshard

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/quorate/quorate/tsdbshard/internal/seriestable"
)

const (
	// tailRows is the number of a series' floats that stay uncompressed. A larger value
	// makes longer chunks; a smaller one saves memory for series with few samples.
	tailRows = 16
	// maxTailBytes bounds a tail: 16 samples of noise take 136.
	maxTailBytes = 240
	// maxTailSample is the maximum size of one sample.
	maxTailSample = 8 + 2*binary.MaxVarintLen64
	// tailTimeBytes is the size of the timestamp before a tail's first value.
	tailTimeBytes = 8
)

// A tail holds the floats of a series that are not yet compressed into a chunk. Its
// bytes are append-only: the first sample's timestamp, 8 bytes, and then for each
// sample
//
//	value     the upper 8, 6 or 4 bytes of its bits, little-endian, if the lower ones
//	          are zero; nothing if it equals the previous value
//	step      varint, if the sample is odd: the time since the previous sample minus the
//	          tail's step, which is the time from the first sample to the second
//	start     varint, if the sample is odd and the tail has start timestamps:
//	          the difference to the previous one
//
// So an integer below two million takes 4 bytes and a repeated value none. Time takes
// none while samples arrive as regularly as scrapes do. Arrays of time and value took
// 256 B per series and were no faster. Also dropping the leading zeros of the
// difference to the previous value took as much memory as this, and 15 ns more per
// sample.
type tail struct {
	data []byte
	tailShape
}

// tailShape is the information needed to read a tail.
type tailShape struct {
	kinds   uint32 // of the values, 2 bits each: an index into valueBytes
	step    uint32 // ms
	odd     uint16 // 1 bit each
	rows    uint8
	started bool // with start timestamps
}

var valueBytes = [4]uint{0, 4, 6, 8}

// kindOf returns the encoding of a value that follows another.
func kindOf(bits, before uint64) (kind uint) {
	kind = 3
	if uint16(bits) == 0 {
		kind = 2
	}
	if uint32(bits) == 0 {
		kind = 1
	}
	if bits == before {
		kind = 0
	}
	return kind
}

// putValue writes the bytes of a value and returns their number. room must be large
// enough.
func putValue(room []byte, kind uint, bits uint64) uint {
	n := valueBytes[kind&3]
	bits >>= 64 - 8*n
	if len(room) >= 8 {
		binary.LittleEndian.PutUint64(room, bits)
		return n
	}
	for i := range room[:n] {
		room[i] = byte(bits >> (8 * i))
	}
	return n
}

// varintBytes returns the length of a varint.
func varintBytes(v int64) uint { return uint(bits.Len64(uint64(v<<1^v>>63)|1)+6) / 7 }

// getValue reads a value.
func getValue(b []byte, kind uint, before uint64) (bits uint64, n uint) {
	n = valueBytes[kind&3]
	if len(b) >= 8 {
		bits = binary.LittleEndian.Uint64(b)
	} else {
		for i, c := range b[:n] {
			bits |= uint64(c) << (8 * i)
		}
	}
	bits <<= 64 - 8*n
	if n == 0 {
		bits = before
	}
	return bits, n
}

// tailReader reads a tail's samples.
type tailReader struct {
	tail

	at int  // bytes read
	i  uint // samples read

	time, start int64
	bits        uint64
}

func (t tail) read() tailReader { return tailReader{tail: t} }

// next moves to the next sample.
func (r *tailReader) next() bool {
	if r.i == uint(r.rows) {
		return false
	}
	if r.i == 0 {
		r.time = int64(binary.LittleEndian.Uint64(r.data))
		r.at = tailTimeBytes
	} else {
		r.time += int64(r.step)
	}
	bits, n := getValue(r.data[r.at:], uint(r.kinds>>(2*r.i)), r.bits)
	r.bits = bits
	r.at += int(n)
	if r.odd>>r.i&1 != 0 {
		r.time += r.varint()
		if r.started {
			r.start += r.varint()
		}
	}
	r.i++
	return true
}

func (r *tailReader) varint() int64 {
	v, n := binary.Varint(r.data[r.at:])
	r.at += n
	return v
}

func (r *tailReader) sample() sample {
	return sample{T: r.time, ST: r.start, V: math.Float64frombits(r.bits)}
}

// first returns the timestamp of the first sample.
func (t tail) first() int64 { return int64(binary.LittleEndian.Uint64(t.data)) }

// bounds returns the timestamps of the first and the last sample.
func (t tail) bounds() (mint, maxt int64) { return t.first(), t.last().Time }

// last returns the last sample.
func (t tail) last() seriestable.Newest {
	r := t.read()
	for r.next() {
	}
	return seriestable.Newest{Time: r.time, Bits: r.bits, Start: r.start, Kind: seriestable.KindFloat}
}
