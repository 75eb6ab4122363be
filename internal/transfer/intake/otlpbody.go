package intake

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"

	"github.com/quorate/quorate"
)

// messageBytes is the approximate memory of a decoded message, without its strings.
const messageBytes = 128

// receive reads and decodes the body of an export request. take is called for memory before
// it is used.
func (o *OTLP) receive(w http.ResponseWriter, r *http.Request, take func(int64) error) (pmetric.Metrics, error) {
	media := mediaType(r)
	if media != protobufType && media != jsonType {
		return pmetric.Metrics{}, quorate.Errorf(quorate.Unsupported, "Content-Type is %.100q; supported are %s and %s", media, protobufType, jsonType)
	}
	r.Body = http.MaxBytesReader(w, r.Body, o.config.MaxWireBytes)
	control := http.NewResponseController(w)
	// Only writers of tests cannot set deadlines.
	_ = control.SetReadDeadline(time.Now().Add(otlpBodyTimeout))
	buffer := o.bodies.Get().(*[]byte)
	defer func() {
		if cap(*buffer) <= otlpPartBytes {
			o.bodies.Put(buffer)
		}
	}()
	body, err := o.readBody((*buffer)[:0], r, take)
	*buffer = body // which decoding copies
	if err != nil {
		return pmetric.Metrics{}, err
	}
	// The server watches the connection while the samples are stored.
	_ = control.SetReadDeadline(time.Time{})

	request, survey, decode := pmetricotlp.NewExportRequest(), surveyProtobuf, pmetricotlp.ExportRequest.UnmarshalProto
	if media == jsonType {
		survey, decode = surveyJSON, pmetricotlp.ExportRequest.UnmarshalJSON
	}
	messages, err := survey(body)
	if err != nil {
		return pmetric.Metrics{}, err
	}
	// The strings are copied, and the messages of remote write take about as much again.
	if err := take(int64(len(body)) + 2*messageBytes*int64(messages)); err != nil {
		return pmetric.Metrics{}, err
	}
	if err := decode(request, body); err != nil {
		return pmetric.Metrics{}, quorate.Errorf(quorate.Invalid, "body of %d bytes is no valid ExportMetricsServiceRequest in %s: %w", len(body), media, err)
	}
	return request.Metrics(), nil
}

// readBody reads and decompresses a body. It appends it to an empty buffer.
func (o *OTLP) readBody(body []byte, r *http.Request, take func(int64) error) ([]byte, error) {
	from, err := decode(r.Body, strings.Join(r.Header.Values("Content-Encoding"), ", "), take)
	if err != nil {
		return nil, o.bodyError(err, 0)
	}
	for paid := int64(0); ; {
		if int64(len(body)) == paid {
			step := max(paid, 16<<10)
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
