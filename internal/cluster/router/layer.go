package router

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/tsdbshard"
)

// layer is what a query has pinned of one set, on this node or on another. Times are in
// ms. Retention hides the samples before oldest.
type layer interface {
	// querier reads a tenant's samples of the closed range [mint, maxt].
	querier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.Querier, error)
	// chunkQuerier is querier for chunks of Prometheus' encodings.
	chunkQuerier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.ChunkQuerier, error)
	// exemplars returns the exemplars in [start, end] of the series that match any of
	// the matcher sets.
	exemplars(ctx context.Context, tenant quorate.TenantID, start, end int64, matchers [][]*labels.Matcher) ([]exemplar.QueryResult, error)
	// metadata returns the metadata of one metric family, or of all families if family
	// is empty.
	metadata(ctx context.Context, tenant quorate.TenantID, family string) (map[string]metadata.Metadata, error)
	// stats is tsdbshard.TenantReader's.
	stats(ctx context.Context, tenant quorate.TenantID, label string, limit int) (*tsdb.Stats, error)
	// count counts the series that match. Each list has up to q.Limit entries.
	count(ctx context.Context, tenant quorate.TenantID, q cardinality.Question) (*cardinality.Part, error)
	// anySeries reports whether any series matches.
	anySeries(ctx context.Context, tenant quorate.TenantID, matchers []*labels.Matcher) (bool, error)
	// release releases the view. It may be called again.
	release()
}

// localLayer is a view of a replica on this node.
type localLayer struct{ view View }

// querier returns an empty querier if the tenant has no samples in the range.
// Otherwise, queries for labels would return those of all series, whenever they had
// samples.
func (l localLayer) querier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.Querier, error) {
	reader := l.view.TenantIn(tenant, mint, maxt)
	if has := reader.Meta(); has.MinTime > maxt || has.MaxTime <= max(mint, oldest) {
		return storage.NoopQuerier(), nil
	}
	q, err := tsdb.NewBlockQuerier(reader, max(mint, oldest), maxt)
	if err != nil {
		return nil, err
	}
	return &maskedQuerier{Querier: q, oldest: oldest}, nil
}

// chunkQuerier returns chunks that are encoded from the stored samples.
func (l localLayer) chunkQuerier(tenant quorate.TenantID, mint, maxt, oldest int64) (storage.ChunkQuerier, error) {
	chunks, err := tsdb.NewBlockChunkQuerier(l.view.TenantIn(tenant, mint, maxt), max(mint, oldest), maxt)
	if err != nil {
		return nil, err
	}
	return &maskedChunkQuerier{ChunkQuerier: chunks, oldest: oldest}, nil
}

func (l localLayer) exemplars(_ context.Context, tenant quorate.TenantID, start, end int64, matchers [][]*labels.Matcher) ([]exemplar.QueryResult, error) {
	return l.view.Tenant(tenant).ExemplarQuerier().Select(start, end, matchers...)
}

func (l localLayer) metadata(_ context.Context, tenant quorate.TenantID, family string) (map[string]metadata.Metadata, error) {
	return l.view.Tenant(tenant).Metadata(family)
}

func (l localLayer) stats(_ context.Context, tenant quorate.TenantID, label string, limit int) (*tsdb.Stats, error) {
	return l.view.Tenant(tenant).Stats(label, limit)
}

func (l localLayer) anySeries(ctx context.Context, tenant quorate.TenantID, matchers []*labels.Matcher) (bool, error) {
	return anySeries(ctx, l.view.Tenant(tenant), matchers)
}

func (l localLayer) release() { l.view.Close() }

// anySeries reports whether a reader has a matching series.
func anySeries(ctx context.Context, reader tsdbshard.TenantReader, matchers []*labels.Matcher) (some bool, err error) {
	index, err := reader.Index()
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, index.Close()) }()
	// PostingsForMatchers may reorder its matchers.
	matching, err := tsdb.PostingsForMatchers(ctx, index, slices.Clone(matchers)...)
	if err != nil {
		return false, err
	}
	return matching.Next(), matching.Err()
}
