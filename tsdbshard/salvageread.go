package tsdbshard

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/block"
)

// SalvagedSeries is what can be read of one series.
type SalvagedSeries struct {
	Labels labels.Labels
	// Runs have the samples, in order of time.
	Runs      []chunkenc.Iterable
	Exemplars []block.Exemplar
}

// Finish ends the log. It returns the tenants that have series, in ascending order, and the
// times of their samples. Call it once, before Tenant and Each.
func (s *Salvage) Finish() (tenants []quorate.TenantID, times TimeSpan, err error) {
	if s.leftOut > 0 {
		s.lost(fmt.Errorf("%d samples of the log are left out: after the loss, it is not certain which series their batches mean", s.leftOut))
	}
	if s.view, err = s.shard.View(); err != nil {
		return nil, times, err
	}
	for _, tn := range s.shard.st.table.Tenants() {
		if tn.ID != nobody && tn.Info.Series > 0 {
			tenants = append(tenants, tn.ID)
		}
		if tn.Info.MinTime <= tn.Info.MaxTime {
			s.span = s.span.Join(TimeSpan{Min: tn.Info.MinTime, Max: tn.Info.MaxTime})
		}
	}
	slices.Sort(tenants)
	return tenants, s.span, nil
}

// Tenant returns the number of a tenant's series and its metadata.
func (s *Salvage) Tenant(id quorate.TenantID) TenantReader { return s.view.tenant(id) }

// Each calls visit with the series of a tenant, except for the first skip. The order is the
// same for the same files. It stops at an error of visit and returns it.
func (s *Salvage) Each(id quorate.TenantID, skip uint32, visit func(*SalvagedSeries) error) error {
	r := &indexReader{tv: s.view.tenant(id)}
	name, value := index.AllPostingsKey()
	all, err := r.Postings(uncanceled{}, name, value)
	if err != nil {
		return err
	}
	g := gatherAll()
	for all.Next() {
		if skip > 0 {
			skip--
			continue
		}
		ref, err := r.ref(all.At())
		if err != nil {
			return err
		}
		if err := visit(s.series(g, ref)); err != nil {
			return err
		}
	}
	return all.Err()
}

// series reads a series file by file, so that a damaged one hides no other.
func (s *Salvage) series(g *gatherer, ref uint32) *SalvagedSeries {
	v := s.view
	found := &SalvagedSeries{Labels: v.catalog.LabelSet(ref)}
	gone := v.tombstones.Of(ref)
	var parts []part
	var exemplars []exemplarRow
	for _, f := range v.files {
		if more, err := f.appendParts(g, parts, ref, gone); err == nil {
			parts = more
		} else {
			s.lost(err)
		}
		if more, err := f.appendExemplars(exemplars, ref, gone); err == nil {
			exemplars = more
		} else {
			s.lost(err)
		}
	}
	memory := &View{shard: v.shard, st: v.st, frozen: v.frozen, tombstones: v.tombstones, live: v.live, liveChunks: v.liveChunks}
	live := memory.liveImages(nil, []uint32{ref})[0]
	if more, err := memory.appendParts(g, parts, ref, &live); err == nil {
		parts = more
	} else {
		s.lost(err)
	}
	for _, group := range groupParts(parts) {
		found.Runs = append(found.Runs, &span{parts: group})
	}
	unflushed, _ := memory.exemplars(ref) // only files fail
	for _, e := range mergeExemplars(append(exemplars, unflushed...)) {
		found.Exemplars = append(found.Exemplars, block.Exemplar{T: e.t, Bits: e.bits, Labels: e.labels})
	}
	return found
}
