package intake

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate"
)

// otlpBuffers holds the body of one request.
type otlpBuffers struct{ body []byte }

// giveBack puts b into a pool, unless an unusually large request has extended it.
func (b *otlpBuffers) giveBack(to *sync.Pool) {
	const maxBytes = 8 << 20
	if cap(b.body) <= maxBytes {
		to.Put(b)
	}
}

// receive returns the body of an export request as protobuf. take is called for memory before
// it is used.
func (o *OTLP) receive(w http.ResponseWriter, r *http.Request, b *otlpBuffers, take func(int64) error) (_ []byte, err error) {
	media := mediaType(r)
	if media != protobufType && media != jsonType {
		return nil, quorate.Errorf(quorate.Unsupported, "Content-Type is %.100q; supported are %s and %s", media, protobufType, jsonType)
	}
	r.Body = http.MaxBytesReader(w, r.Body, o.config.MaxWireBytes)
	control := http.NewResponseController(w)
	// Only writers of tests cannot set deadlines.
	_ = control.SetReadDeadline(time.Now().Add(otlpBodyTimeout))
	if b.body, err = o.readBody(b.body[:0], r, take); err != nil {
		return nil, err
	}
	// The server watches the connection while the samples are stored.
	_ = control.SetReadDeadline(time.Time{})
	if media == jsonType {
		return otlpFromJSON(b.body, take)
	}
	return b.body, nil
}

// readBody reads and decompresses a body. It appends it to an empty buffer.
func (o *OTLP) readBody(body []byte, r *http.Request, take func(int64) error) ([]byte, error) {
	from, err := decode(r.Body, strings.Join(r.Header.Values("Content-Encoding"), ", "), take)
	if err != nil {
		return nil, o.bodyError(err, 0)
	}
	for paid := int64(0); ; {
		if int64(len(body)) == paid {
			step := min(max(paid, 16<<10), o.config.MaxDecodedBytes+1-paid)
			if err := take(step); err != nil {
				return nil, err
			}
			paid += step
			body = slices.Grow(body, int(paid)-len(body))
		}
		n, err := from.Read(body[len(body):paid])
		body = body[:len(body)+n]
		switch {
		case int64(len(body)) > o.config.MaxDecodedBytes:
			return nil, quorate.Errorf(quorate.TooLarge, "decompressed body is over the limit of %d bytes", o.config.MaxDecodedBytes)
		case errors.Is(err, io.EOF):
			return body, nil
		case err != nil:
			return nil, o.bodyError(err, len(body))
		}
	}
}

// bodyError returns the error for a body of which only some bytes could be read.
func (o *OTLP) bodyError(err error, read int) error {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return quorate.Errorf(quorate.TooLarge, "body is over the limit of %d bytes", o.config.MaxWireBytes)
	}
	if _, ok := errors.AsType[*quorate.Error](err); ok {
		return err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return quorate.Errorf(quorate.Unavailable, "body did not arrive in time: received %d bytes", read)
	}
	return quorate.Errorf(quorate.Invalid, "body cannot be read after %d bytes: %w", read, inWords(err))
}
