package interchange

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sort"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// serverSpan is the time (ms) that is read from a server at once, that of Prometheus'
// smallest blocks. An interrupted import repeats at most that much.
const serverSpan = int64(2 * time.Hour / time.Millisecond)

// server is a source that is read by remote read.
type server struct {
	endpoint *Endpoint
	client   *http.Client
	retrier  *retrier
	deltas   bool // a response has said that the tenant has some
}

// withName selects all series, unless they have no name.
var withName = []*labels.Matcher{labels.MustNewMatcher(labels.MatchNotEqual, labels.MetricName, "")}

// serverBlocks divides the selected samples of a server into blocks of serverSpan, from its
// oldest sample until now.
func (i *importer) serverBlocks(ctx context.Context, from *Endpoint) ([]blockDir, error) {
	s := &server{
		endpoint: from, client: from.client(1),
		retrier: &retrier{patience: i.cfg.Patience, logger: i.cfg.Logger},
	}
	first, end := i.cfg.Selection.clip(0, i.cfg.Now().UnixMilli())
	end++
	start := first - first%serverSpan
	if i.cfg.Selection.From == 0 {
		var err error
		if start, err = s.oldest(ctx, orAll(beforeExtension(i.selectors, labels.FromMap(i.cfg.External.Added))), end); err != nil {
			return nil, fmt.Errorf("look for the oldest sample of %s, since --from does not say where to begin: %w%s", from.name(), err, hint(err))
		}
	}
	content := from.name()
	if from.Tenant != i.cfg.Endpoint.Tenant { // otherwise the state is of this tenant anyway
		content += "\n" + from.Tenant
	}
	var blocks []blockDir
	for ; start < end; start += serverSpan {
		blocks = append(blocks, madeBlock(from.name(), content, start, min(start+serverSpan, end), func(context.Context) (source, error) { return s, nil }))
	}
	if len(blocks) == 0 {
		return nil, fmt.Errorf("%s has no samples from %s to %s that match", from.name(), formatTime(first), formatTime(end-1))
	}
	return blocks, nil
}

func orAll(selectors [][]*labels.Matcher) [][]*labels.Matcher {
	if len(selectors) == 0 {
		return [][]*labels.Matcher{withName}
	}
	return selectors
}

// oldest returns the start of the first span with samples before end, or end if there are
// none. It asks about twenty times, because a server does not tell its oldest sample.
func (s *server) oldest(ctx context.Context, selectors [][]*labels.Matcher, end int64) (int64, error) {
	spans := int((end + serverSpan - 1) / serverSpan)
	var failed error
	n := sort.Search(spans, func(n int) bool {
		if failed != nil {
			return true
		}
		some, err := s.hasSeries(ctx, selectors, 0, min(int64(n+1)*serverSpan, end)-1)
		failed = err
		return some || err != nil
	})
	return min(int64(n)*serverSpan, end), failed
}

func (s *server) hasSeries(ctx context.Context, selectors [][]*labels.Matcher, mint, maxt int64) (some bool, err error) {
	for _, matchers := range selectors {
		some, err := s.has(ctx, selection{mint: mint, maxt: maxt, matchers: matchers, chunks: noChunks})
		if some || err != nil {
			return some, err
		}
	}
	return false, nil
}

// has reports whether a selection has a series. It reads only the first.
func (s *server) has(ctx context.Context, of selection) (some bool, err error) {
	err = s.retrier.do(ctx, func(ctx context.Context) error {
		err := streamSeries(ctx, s.endpoint, s.client, of, func(labels.Labels, []chunks.Meta) error { return errFound })
		if some = errors.Is(err, errFound); some {
			return nil
		}
		return err
	})
	return some, err
}

// each reads the series of one selector after the other.
func (s *server) each(ctx context.Context, selectors [][]*labels.Matcher, _ uint64, mint, maxt int64, do func(storage.ChunkSeries, uint64) error) error {
	selectors = orAll(selectors)
	for n, matchers := range selectors {
		var failed error
		of := selection{mint: mint, maxt: maxt, matchers: matchers, chunks: anyChunks, sampled: true}
		of.onDeltas = func() error { s.deltas = true; return nil }
		err := streamSeries(ctx, s.endpoint, s.client, of, func(lset labels.Labels, all []chunks.Meta) error {
			if matchesAny(lset, selectors[:n]) {
				return nil // an earlier selector had it
			}
			failed = do(&storage.ChunkSeriesEntry{Lset: lset, ChunkIteratorFn: func(chunks.Iterator) chunks.Iterator {
				return storage.NewListChunkSeriesIterator(all...)
			}}, 0)
			return failed
		})
		switch {
		case failed != nil:
			return final{failed}
		case err != nil:
			return fmt.Errorf("read from %s: %w%s", s.endpoint.name(), err, hint(err))
		}
	}
	return nil
}

// final is an error that a retry cannot fix, because it is not the server's.
type final struct{ error }

func (e final) Unwrap() error { return e.error }

func (final) Is(target error) bool { return target == errPermanent }

// count returns 0: only reading everything would tell.
func (s *server) count(context.Context, [][]*labels.Matcher) (uint64, error) { return 0, nil }

func (s *server) attempt(ctx context.Context, read func(context.Context) error) error {
	return s.retrier.do(ctx, read)
}

func (s *server) hasDeltas() bool { return s.deltas }

// Close does nothing, because all blocks of a server share it.
func (s *server) Close() error { return nil }
