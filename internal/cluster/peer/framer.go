package peer

import "google.golang.org/grpc/mem"

const (
	// coalesceBytes limits the size of a frame with several messages. It is the
	// size of a buffer in gRPC's pool.
	coalesceBytes = 32 << 10
	// copyBytes is the size up to which a message is copied into the frame. Larger
	// ones are given to gRPC without a copy. For a small message, the copy costs
	// less than a separate part.
	copyBytes = 8 << 10
)

// framer combines messages, or answers, that wait at the same time into frames.
// Only one goroutine may use it.
type framer struct {
	messages []numbered
	bytes    int // size of the frame without large bodies
	full     bool
}

// add adds a message. It returns false if the frame is full and the message was not
// added.
func (f *framer) add(id uint64, body []byte) bool {
	if f.full {
		return false
	}
	need := maxHead
	if len(body) <= copyBytes {
		need += len(body)
	}
	if len(f.messages) > 0 && f.bytes+need > coalesceBytes {
		f.full = true
		return false
	}
	f.messages = append(f.messages, numbered{id, body})
	f.bytes += need
	// A large body must be the last in its frame, where it needs no copy.
	f.full = len(body) > copyBytes
	return true
}

// frame returns a frame with the messages added so far, or nil if there are none.
// Then it starts a new frame.
func (f *framer) frame(m *laneMetrics) *outgoing {
	if len(f.messages) == 0 {
		return nil
	}
	pool := mem.DefaultBufferPool()
	buffer := pool.Get(f.bytes)
	b := (*buffer)[:0]
	var large []byte
	for _, n := range f.messages {
		b = appendHead(b, n.id, len(n.body))
		if len(n.body) > copyBytes {
			large = n.body
		} else {
			b = append(b, n.body...)
		}
	}
	*buffer = b
	m.frames.Inc()
	m.sentBytes.Add(float64(len(b) + len(large)))
	clear(f.messages)
	*f = framer{messages: f.messages[:0]}
	parts := mem.BufferSlice{mem.NewBuffer(buffer, pool)}
	if large != nil {
		parts = append(parts, mem.SliceBuffer(large))
	}
	return &outgoing{parts: parts}
}
