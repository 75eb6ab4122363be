package promql

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage/remote"
)

// maxReadRequestBytes is the maximum size of a remote-read request, compressed and
// decompressed. A request is only a few matchers; its response may be large.
const maxReadRequestBytes = 1 << 20

// read serves remote reads of the sampled response type, and passes all others on to
// upstream's handler if that can process them. Upstream's handler allocates up to 32 MiB
// for a request, and reports an invalid matcher as an internal error.
func (a *API) read(streamed http.HandlerFunc) http.HandlerFunc {
	turns := make(chan struct{}, a.config.Read.Concurrency)
	return func(w http.ResponseWriter, r *http.Request) {
		var request *prompb.ReadRequest
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxReadRequestBytes))
		if err == nil {
			request, err = decodeReadRequest(body)
		}
		var tooLarge *http.MaxBytesError
		switch {
		case errors.As(err, &tooLarge):
			http.Error(w, "remote read: "+err.Error(), http.StatusRequestEntityTooLarge)
			return
		case err != nil:
			http.Error(w, "remote read: "+err.Error(), http.StatusBadRequest)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		if of, ok := requestOf(r.Context()); ok {
			if of.chunks, err = chunkFormOf(r); err != nil {
				http.Error(w, "remote read: "+err.Error(), http.StatusBadRequest)
				return
			}
		}
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-r.Context().Done():
			http.Error(w, "remote read: the request ended while it waited in the queue", http.StatusServiceUnavailable)
			return
		}
		if kind, err := remote.NegotiateResponseType(request.AcceptedResponseTypes); err == nil && kind == prompb.ReadRequest_SAMPLES {
			a.readSamples(w, r, request)
			return
		}
		streamed(w, r)
	}
}

// decodeReadRequest decodes a request and checks its matchers.
func decodeReadRequest(body []byte) (*prompb.ReadRequest, error) {
	// Check this before allocating the declared size.
	if n, err := snappy.DecodedLen(body); err != nil {
		return nil, err
	} else if n > maxReadRequestBytes {
		return nil, &http.MaxBytesError{Limit: maxReadRequestBytes}
	}
	request, err := remote.DecodeReadRequest(&http.Request{Body: io.NopCloser(bytes.NewReader(body))})
	if err != nil {
		return nil, err
	}
	for _, q := range request.Queries {
		if _, err := remote.FromLabelMatchers(q.Matchers); err != nil {
			return nil, err
		}
	}
	return request, nil
}
