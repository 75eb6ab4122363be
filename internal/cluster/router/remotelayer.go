package router

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/util/annotations"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/metasvc"
)

// remoteLayer is a view on another node. It lives as long as the stream that pinned it.
// The code that opened the stream ends it.
type remoteLayer struct {
	router *Router
	node   quorate.NodeID
	set    *metasvc.ReplicaSet
	view   uint64
	// left is how many bytes the query may still receive.
	left *atomic.Int64
	// taken, unless it is nil, counts what this reader has taken of left.
	taken *atomic.Int64
}

var _ layer = (*remoteLayer)(nil)

func (l *remoteLayer) querier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.Querier, error) {
	return &remoteQuerier{layer: l, window: window{View: l.view, Tenant: tenant, Mint: mint, Maxt: maxt, Oldest: oldest}}, nil
}

// chunkQuerier encodes the received samples in Prometheus' chunk encodings.
func (l *remoteLayer) chunkQuerier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.ChunkQuerier, error) {
	q, err := l.querier(tenant, mint, maxt, oldest)
	return encodedQuerier{q}, err
}

func (l *remoteLayer) exemplars(ctx context.Context, tenant quorate.TenantID, start, end int64, matchers [][]*labels.Matcher) ([]exemplar.QueryResult, error) {
	w := allTime(l.view, tenant)
	w.Mint, w.Maxt = start, end
	var all []exemplar.QueryResult
	request := &nodeproto.ExemplarsRequest{Window: w.message()}
	for _, selector := range matchers {
		request.Selectors = append(request.Selectors, &nodeproto.Selector{Matchers: matcherMessages(selector)})
	}
	_, err := l.read(ctx, methodExemplars, request, func(b []byte) (int, *nodeproto.End, error) {
		var m nodeproto.ExemplarsResponse
		if err := proto.Unmarshal(b, &m); err != nil {
			return 0, nil, err
		}
		for _, s := range m.GetSeries() {
			r, err := readExemplars(s)
			if err != nil {
				return 0, nil, err
			}
			all = append(all, r)
		}
		return len(m.GetSeries()), m.GetEnd(), nil
	})
	return all, err
}

func (l *remoteLayer) metadata(ctx context.Context, tenant quorate.TenantID, family string) (map[string]metadata.Metadata, error) {
	var m nodeproto.MetadataResponse
	err := l.call(ctx, methodMetadata, &nodeproto.MetadataRequest{Window: allTime(l.view, tenant).message(), Family: family}, &m)
	if err != nil {
		return nil, err
	}
	return readMetadata(&m), nil
}

func (l *remoteLayer) stats(ctx context.Context, tenant quorate.TenantID, label string, limit int) (*tsdb.Stats, error) {
	var m nodeproto.StatsResponse
	err := l.call(ctx, methodStats, &nodeproto.StatsRequest{Window: allTime(l.view, tenant).message(), Label: label, Limit: limitOf(limit)}, &m)
	if err != nil {
		return nil, err
	}
	return readStats(&m)
}

// anySeries requests one series without samples. A series whose samples are all deleted
// does not count.
func (l *remoteLayer) anySeries(ctx context.Context, tenant quorate.TenantID, matchers []*labels.Matcher) (bool, error) {
	w := allTime(l.view, tenant)
	q := &remoteQuerier{layer: l, window: w}
	set := q.Select(ctx, true, &storage.SelectHints{Start: w.Mint, End: w.Maxt, Limit: 1, Func: "series"}, matchers...)
	some := set.Next()
	if err := set.Err(); err != nil {
		return false, err
	}
	return some, q.Close()
}

func (l *remoteLayer) release() {}

// stream opens a stream. Errors of the other node appear when the first element is
// read.
func (l *remoteLayer) stream(ctx context.Context, method string, req proto.Message) (*elementReader, error) {
	b, err := proto.Marshal(req)
	if err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "ask node %s: %w", l.node.Name, err)
	}
	recv, err := l.router.peers.Stream(ctx, l.node, method, b)
	if err != nil {
		return nil, l.failed(ctx, err)
	}
	return &elementReader{
		ctx: ctx, from: l.node, take: l.take,
		recv: func() ([]byte, error) {
			b, err := recv()
			return b, l.failed(ctx, err)
		},
	}, nil
}

// take subtracts received bytes from what the query may still receive.
func (l *remoteLayer) take(bytes int) error {
	if l.taken != nil {
		l.taken.Add(int64(bytes))
	}
	if l.left.Add(-int64(bytes)) >= 0 {
		return nil
	}
	return quorate.Errorf(quorate.TooLarge, "the query needs more than %d bytes of samples from other nodes (query.max_remote_bytes): select fewer series or less time", l.router.remoteBytes.Load())
}

// failed adds the shard to an error of the other node. It marks the error if the node, or
// its view, is gone.
func (l *remoteLayer) failed(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	err = fmt.Errorf("read %s: %w", shardAndTimes(l.set), err)
	if quorate.KindOf(err) == quorate.Unavailable {
		return queryctx.LostView(err)
	}
	return err
}

// call sends a request whose response fits one message.
func (l *remoteLayer) call(ctx context.Context, method string, req, answer proto.Message) error {
	return l.failed(ctx, nodeproto.Call(req, answer, func(b []byte) ([]byte, error) {
		b, err := l.router.peers.Call(ctx, l.node, method, b)
		if err == nil {
			err = l.take(len(b))
		}
		return b, err
	}))
}

// read reads a stream to its end. element processes one element. It returns the number
// of series, values or names in it, and the stream's End if the element has one.
func (l *remoteLayer) read(ctx context.Context, method string, req proto.Message, element func(b []byte) (count int, end *nodeproto.End, err error)) (annotations.Annotations, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	elements, err := l.stream(ctx, method, req)
	if err != nil {
		return nil, err
	}
	for {
		b, err := elements.next()
		if err != nil {
			return nil, err
		}
		count, end, err := element(b)
		if err != nil {
			return nil, elements.malformed(fmt.Errorf("answer to %s: %w", method, err))
		}
		elements.count += uint64(count)
		if end != nil {
			err := elements.finish(end)
			return elements.warnings, err
		}
	}
}

// remoteQuerier reads one view on another node. Each Select is a stream of its own. The
// transport's flow control limits how far the other node sends ahead of the reader.
type remoteQuerier struct {
	layer  *remoteLayer
	window window

	mu      sync.Mutex
	cancels []context.CancelFunc
	closed  bool
}

var _ storage.Querier = (*remoteQuerier)(nil)

// Select returns the series that match, sorted by labels.
func (q *remoteQuerier) Select(ctx context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	ctx, cancel := context.WithCancel(ctx)
	q.mu.Lock()
	q.cancels = append(q.cancels, cancel)
	if q.closed {
		cancel()
	}
	q.mu.Unlock()
	frames, err := q.layer.stream(ctx, methodSelect, &nodeproto.SelectRequest{
		Window: q.window.message(), Hints: hintsMessage(hints), Matchers: matcherMessages(matchers),
	})
	if err != nil {
		cancel()
		return storage.ErrSeriesSet(err)
	}
	return &remoteSeriesSet{frames: frames, cancel: cancel, builder: labels.NewScratchBuilder(0)}
}

// LabelValues returns the values of a label over the series that match.
func (q *remoteQuerier) LabelValues(ctx context.Context, name string, hints *storage.LabelHints, matchers ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	if name == "" {
		return nil, nil, nil // no series has such a label; on the wire it would ask for the names
	}
	return q.labels(ctx, name, hints, matchers)
}

// LabelNames returns the label names of the series that match.
func (q *remoteQuerier) LabelNames(ctx context.Context, hints *storage.LabelHints, matchers ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return q.labels(ctx, "", hints, matchers)
}

func (q *remoteQuerier) labels(ctx context.Context, name string, hints *storage.LabelHints, matchers []*labels.Matcher) (list []string, warnings annotations.Annotations, err error) {
	req := &nodeproto.LabelsRequest{Window: q.window.message(), Name: name, Matchers: matcherMessages(matchers)}
	if hints != nil {
		req.Limit = limitOf(hints.Limit)
	}
	warnings, err = q.layer.read(ctx, methodLabels, req, func(b []byte) (int, *nodeproto.End, error) {
		var m nodeproto.LabelsResponse
		if err := proto.Unmarshal(b, &m); err != nil {
			return 0, nil, err
		}
		list = append(list, m.GetValues()...)
		return len(m.GetValues()), m.GetEnd(), nil
	})
	if err != nil {
		return nil, nil, err
	}
	return list, warnings, nil
}

// Close ends the streams that were not read to their end.
func (q *remoteQuerier) Close() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, cancel := range q.cancels {
		cancel()
	}
	q.cancels = nil
	return nil
}
