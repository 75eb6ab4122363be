package interchange

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"

	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb"
)

// reader is a server that serves blocks with Prometheus' own remote-read handler. Its
// client reaches it without a network.
type reader struct {
	handler http.Handler
	// answer, if set, may answer request n (from 0) differently; if it returns false,
	// the normal response is sent.
	answer func(n int, r *http.Request, w http.ResponseWriter) bool

	mu       sync.Mutex
	requests int
	header   http.Header
}

// RoundTrip implements http.RoundTripper.
func (r *reader) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	r.mu.Lock()
	n := r.requests
	r.requests++
	r.header = req.Header.Clone()
	r.mu.Unlock()
	w := httptest.NewRecorder()
	if r.answer == nil || !r.answer(n, req, w) {
		r.handler.ServeHTTP(w, req)
	}
	return w.Result(), nil
}

func (r *reader) endpoint() Endpoint {
	return Endpoint{URL: &url.URL{Scheme: "http", Host: "reader"}, Client: &http.Client{Transport: r}}
}

// blockStorage reads blocks.
type blockStorage struct {
	storage.SampleAndChunkQueryable
	blocks []*tsdb.Block
}

func (s blockStorage) ChunkQuerier(mint, maxt int64) (storage.ChunkQuerier, error) {
	var all []storage.ChunkQuerier
	for _, b := range s.blocks {
		q, err := tsdb.NewBlockChunkQuerier(b, mint, maxt)
		if err != nil {
			return nil, err
		}
		all = append(all, q)
	}
	return storage.NewMergeChunkQuerier(all, nil, storage.NewCompactingChunkSeriesMerger(storage.ChainedSeriesMerge)), nil
}

func (s blockStorage) Querier(mint, maxt int64) (storage.Querier, error) {
	var all []storage.Querier
	for _, b := range s.blocks {
		q, err := tsdb.NewBlockQuerier(b, mint, maxt)
		if err != nil {
			return nil, err
		}
		all = append(all, q)
	}
	return storage.NewMergeQuerier(all, nil, storage.ChainedSeriesMerge), nil
}

// serveBlocks serves blocks by remote read.
func serveBlocks(t testing.TB, dirs []string) *reader {
	t.Helper()
	var s blockStorage
	for _, dir := range dirs {
		b, err := tsdb.OpenBlock(nil, dir, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { b.Close() })
		s.blocks = append(s.blocks, b)
	}
	// The frames are so small that most series need several.
	return &reader{handler: remote.NewReadHandler(slog.New(slog.DiscardHandler), nil, s, func() config.Config { return config.Config{} }, 1e9, 4, 700)}
}
