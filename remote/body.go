package remote

import (
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/quorate/quorate"
)

const (
	// readStep is the number of body bytes charged before the first byte arrives. Later
	// steps double, so a slow sender is charged for what it has sent, not for what it
	// has announced.
	readStep = 16 << 10
	// keepBuffer is the maximum size of buffers that return to a pool.
	keepBuffer = 4 << 20
	// maxSnappyRatio is the maximum compression ratio of snappy: its longest copy makes
	// 64 bytes out of 3.
	maxSnappyRatio = 22
)

// errNoBudget is the response to a request that exceeds the byte budget.
var errNoBudget = quorate.Errorf(quorate.Unavailable, "too many bytes of other requests are in flight; retry later")

// readBody appends a request's body to dst and charges the lease for it. Its errors are
// of kind TooLarge, Invalid or Unavailable.
func readBody(dst []byte, r *http.Request, limit int64, held *lease) ([]byte, error) {
	if r.ContentLength > limit {
		return dst, errWireSize(limit)
	}
	paid := int64(0)
	for {
		if int64(len(dst)) == paid {
			step := max(readStep, paid)
			if r.ContentLength >= 0 { // one more byte to detect the end
				step = min(step, max(r.ContentLength+1-paid, 1))
			}
			if !held.take(step) {
				return dst, errNoBudget
			}
			paid += step
			dst = slices.Grow(dst, int(step))
		}
		n, err := r.Body.Read(dst[len(dst):paid])
		dst = dst[:len(dst)+n]
		if int64(len(dst)) > limit {
			return dst, errWireSize(limit)
		}
		switch {
		case err == nil:
		case errors.Is(err, io.EOF):
			return dst, nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			// A slow network does not make the data invalid, so the request may be sent
			// again.
			return dst, quorate.Errorf(quorate.Unavailable, "body did not arrive in time: received %d bytes", len(dst))
		default:
			if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
				return dst, errWireSize(limit)
			}
			return dst, quorate.Errorf(quorate.Invalid, "body ends after %d bytes: %w", len(dst), err)
		}
	}
}

func errWireSize(limit int64) error {
	return quorate.Errorf(quorate.TooLarge, "body is over the limit of %d bytes", limit)
}

func errDeclaredSize(n uint64, limit int64) error {
	return quorate.Errorf(quorate.TooLarge, "body declares a decompressed size of %d bytes, over the limit of %d", n, limit)
}

// decodedCost is what a lease is charged for a decompressed body: its size; half of it again, because the heap
// grows by as much before bodies of earlier requests are collected; and the columns of one part, which take about
// as much as the part.
func decodedCost(size int64) int64 { return size + size/2 + min(size, partBytes) }

// decodeBody decompresses a snappy block into dst, which it reuses if it is large enough. It checks the size that
// the block declares, and charges the lease for it, before it allocates.
func decodeBody(dst, packed []byte, limit int64, held *lease) ([]byte, error) {
	n, size := binary.Uvarint(packed)
	switch {
	case size <= 0:
		return dst, quorate.Errorf(quorate.Invalid, "body of %d bytes is not a snappy block: invalid length", len(packed))
	case n > uint64(limit):
		return dst, errDeclaredSize(n, limit)
	case n > uint64(len(packed))*maxSnappyRatio:
		return dst, quorate.Errorf(quorate.Invalid, "body of %d bytes declares a decompressed size of %d, which snappy cannot reach", len(packed), n)
	}
	if !held.take(decodedCost(int64(n))) {
		return dst, errNoBudget
	}
	body, err := s2.Decode(dst[:cap(dst)], packed)
	if err != nil {
		return dst, quorate.Errorf(quorate.Invalid, "body of %d bytes is not a snappy block: %w", len(packed), err)
	}
	return body, nil
}
