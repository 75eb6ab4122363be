package router

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/tsdbshard"
)

// countedAtOnce is the number of shards that count series for one request at a time.
const countedAtOnce = 4

func (r *Router) countSeries(ctx context.Context, of reading, q cardinality.Question) (today, before *cardinality.Count, warnings annotations.Annotations, err error) {
	now := r.now()
	pinned, err := r.pin(ctx, of, now.UnixMilli(), now.UnixMilli())
	if err != nil {
		return nil, nil, nil, err
	}
	defer pinned.release()
	total, err := pinned.count(ctx, of.tenant, q)
	if err != nil {
		return nil, nil, nil, err
	}
	today = total.Count(q.Limit)
	earlier, more, err := r.countBefore(ctx, of, q, now.Add(-24*time.Hour), pinned)
	warnings = pinned.warnings
	warnings.Merge(more)
	switch {
	case ctx.Err() != nil:
		return nil, nil, nil, context.Cause(ctx)
	case err != nil:
		warnings.Add(fmt.Errorf("partial_answer: the series of the day before were not counted: %w", err))
	case earlier != nil:
		before = earlier.CountLike(today)
	}
	return today, before, warnings, nil
}

// countBefore counts the series of an earlier bucket. It returns nil if there is nothing
// to compare with the later one. It does not wait long, because the count is only an
// addition to another one.
func (r *Router) countBefore(ctx context.Context, of reading, q cardinality.Question, at time.Time, later *pinned) (*cardinality.Total, annotations.Annotations, error) {
	pinned, err := r.pin(queryctx.Partially(ctx), of, at.UnixMilli(), at.UnixMilli())
	if err != nil {
		return nil, nil, err
	}
	defer pinned.release()
	if len(pinned.shards) == 0 || len(later.shards) == 0 || pinned.shards[0].bucket == later.shards[0].bucket {
		return nil, nil, nil
	}
	if pinned.partial { // its numbers would look like growth
		return nil, pinned.warnings, nil
	}
	total, err := pinned.count(ctx, of.tenant, q)
	if err != nil || total.IsEmpty() {
		return nil, nil, err
	}
	return total, pinned.warnings, nil
}

// count counts the series of all shards.
func (p *pinned) count(ctx context.Context, tenant quorate.TenantID, q cardinality.Question) (*cardinality.Total, error) {
	q.Limit = depthOf(q.Limit)
	parts := make([]*cardinality.Part, len(p.shards))
	g, counting := errgroup.WithContext(ctx)
	g.SetLimit(countedAtOnce)
	for i := range p.shards {
		g.Go(func() (err error) {
			parts[i], err = p.shards[i].base.count(counting, tenant, q)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	total := cardinality.NewTotal()
	for _, part := range parts {
		total.Add(part)
	}
	return total, nil
}

func (l localLayer) count(ctx context.Context, tenant quorate.TenantID, q cardinality.Question) (*cardinality.Part, error) {
	reader := l.view.Tenant(tenant)
	counter, ok := reader.(tsdbshard.LabelCounter)
	if !ok {
		return nil, fmt.Errorf("count series: a view of type %T has no counts", l.view)
	}
	c := cardinality.NewCounter(q.Label, q.Limit)
	series, err := counter.CountLabels(ctx, q.Matchers, c.Add)
	if err != nil {
		return nil, err
	}
	part := c.Part()
	part.Series, part.Known = series, reader.NumSeries()
	if has := reader.Meta(); has.MinTime < has.MaxTime {
		part.MinTime, part.MaxTime = has.MinTime, has.MaxTime-1
	}
	return part, nil
}

// count asks the other node. A node of an earlier version sends the labels of the series,
// which are counted here.
func (l *remoteLayer) count(ctx context.Context, tenant quorate.TenantID, q cardinality.Question) (*cardinality.Part, error) {
	var m nodeproto.CountResponse
	err := l.call(ctx, methodCount, &nodeproto.CountRequest{
		Window: allTime(l.view, tenant).message(), Matchers: matcherMessages(q.Matchers), Label: q.Label, Limit: limitOf(q.Limit),
	}, &m)
	switch {
	case err == nil:
		return readPart(&m), nil
	case ctx.Err() != nil || quorate.KindOf(err) != quorate.Unavailable:
		return nil, err
	}
	part, other := l.countSent(ctx, tenant, q)
	if other != nil {
		return nil, errors.Join(err, other)
	}
	return part, nil
}

// countSent counts series that the other node sends.
func (l *remoteLayer) countSent(ctx context.Context, tenant quorate.TenantID, q cardinality.Question) (part *cardinality.Part, err error) {
	stats, err := l.stats(ctx, tenant, "", 0)
	if err != nil {
		return nil, err
	}
	matchers := q.Matchers
	if len(matchers) == 0 {
		matchers = []*labels.Matcher{labels.MustNewMatcher(labels.MatchRegexp, labels.MetricName, ".*")}
	}
	w := allTime(l.view, tenant)
	from := &remoteQuerier{layer: l, window: w}
	defer func() { err = errors.Join(err, from.Close()) }()
	set := from.Select(ctx, false, &storage.SelectHints{Start: w.Mint, End: w.Maxt, Func: "series"}, matchers...)
	found, count := make(map[labels.Label]uint64), uint64(0)
	for ; set.Next(); count++ {
		set.At().Labels().Range(func(l labels.Label) { found[l]++ })
	}
	if err := set.Err(); err != nil {
		return nil, err
	}
	c := cardinality.NewCounter(q.Label, q.Limit)
	for l, series := range found {
		c.Add(l.Name, l.Value, series)
	}
	part = c.Part()
	part.Series, part.Known = count, stats.NumSeries
	part.MinTime, part.MaxTime = stats.MinTime, stats.MaxTime
	return part, nil
}

// handleCount counts series for another node.
func (r *Router) handleCount(ctx context.Context, from quorate.NodeID, req *nodeproto.CountRequest) (*nodeproto.CountResponse, error) {
	matchers, err := readMatcherMessages(req.GetMatchers())
	if err != nil {
		return nil, err
	}
	w := readWindow(req.GetWindow())
	layer, free, err := r.served.use(w.View, from)
	if err != nil {
		return nil, err
	}
	defer free()
	part, err := layer.count(ctx, w.Tenant, cardinality.Question{Matchers: matchers, Label: req.GetLabel(), Limit: readLimit(req.GetLimit())})
	if err != nil {
		return nil, err
	}
	return partMessage(part), nil
}

func partMessage(p *cardinality.Part) *nodeproto.CountResponse {
	m := &nodeproto.CountResponse{
		Series: p.Series, Known: p.Known, MinTime: p.MinTime, MaxTime: p.MaxTime, Cut: p.Cut,
		SeriesByMetric: statMessages(p.Metrics), SeriesByValue: statMessages(p.Values), SeriesByPair: statMessages(p.Pairs),
	}
	for name, l := range p.Labels {
		m.Labels = append(m.Labels, &nodeproto.CountedLabel{Name: name, Bytes: l.Bytes, Values: l.Values.Hashes()})
	}
	return m
}

func readPart(m *nodeproto.CountResponse) *cardinality.Part {
	p := &cardinality.Part{
		Series: m.GetSeries(), Known: m.GetKnown(), MinTime: m.GetMinTime(), MaxTime: m.GetMaxTime(), Cut: m.GetCut(),
		Labels:  make(map[string]*cardinality.Label, len(m.GetLabels())),
		Metrics: readStatList(m.GetSeriesByMetric()), Values: readStatList(m.GetSeriesByValue()), Pairs: readStatList(m.GetSeriesByPair()),
	}
	for _, l := range m.GetLabels() {
		label := &cardinality.Label{Bytes: l.GetBytes()}
		label.Values.Merge(l.GetValues())
		p.Labels[l.GetName()] = label
	}
	return p
}
