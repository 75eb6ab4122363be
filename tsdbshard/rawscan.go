package tsdbshard

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/internal/part"
	"github.com/quorate/quorate/tsdbshard/internal/rawset"
)

// Scan returns the series and samples that a querier of TenantIn selects in [mint, maxt], ms. It is
// faster, but a series and its labels are valid only until the set moves on.
func (v *View) Scan(ctx context.Context, tenant quorate.TenantID, mint, maxt int64, sorted bool, matchers []*labels.Matcher) storage.SeriesSet {
	refs, s, err := rawset.ScannerOf[*scanner](v.Evaluation(ctx, tenant, rawset.Plan(mint, maxt, matchers)))
	if err != nil {
		return storage.ErrSeriesSet(err)
	}
	if sorted {
		v.sortInTurn(tenant, refs)
	}
	return rawset.Of(openSource{s}, refs, mint, maxt)
}

// sortInTurn sorts series by their labels. A large sort waits for its turn.
func (v *View) sortInTurn(tenant quorate.TenantID, refs []uint32) {
	sort := func() { v.catalog.Sort(refs) }
	if turns := v.shard.cfg.LargeSorts; turns != nil && len(refs) > largeSort {
		turns.Do(tenant.String(), sort)
		return
	}
	sort()
}

type openSource struct{ *scanner }

// PartsOf implements rawset.Source.
func (s openSource) PartsOf(refs []uint32, i int) (_ []part.Part, err error) {
	v, chain := s.view, i%chainsAtOnce
	if chain == 0 {
		next := refs[i:min(i+chainsAtOnce, len(refs))]
		s.images = v.liveImages(s.images[:0], next)
		for n, f := range s.files {
			if err := f.Find(next); err != nil {
				return nil, v.files[n].read(err)
			}
		}
		s.Load(next)
		s.chains.find(v, s.images, s.columns.MinTime, s.columns.MaxTime) // fills the processor's cache
	}
	if err := s.findOlderParts(refs[i], chain); err != nil {
		return nil, err
	}
	s.parts, err = s.images[chain].appendParts(&s.columns.Gatherer, s.parts, v.liveChunks)
	return s.parts, err
}
