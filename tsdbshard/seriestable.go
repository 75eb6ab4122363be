package tsdbshard

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/value"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/hashindex"
	"github.com/quorate/quorate/internal/wire"
)

// SeriesTable returns the shard's series, as the write path reads them.
func (s *Shard) SeriesTable() wire.SeriesTable { return tableReader{s} }

// tableReader implements wire.SeriesTable.
type tableReader struct{ shard *Shard }

// locked calls read under the shard's read lock, unless the shard is closed.
func (r tableReader) locked(read func(t *table)) {
	r.shard.mu.RLock()
	defer r.shard.mu.RUnlock()
	if st := r.shard.st; st != nil {
		read(st.table)
	}
}

func (r tableReader) IndexKey() (key wire.IndexKey) {
	r.locked(func(t *table) { key = t.key })
	return key
}

func (r tableReader) Find(dst []wire.SeriesRef, tenant quorate.TenantID, prints []wire.Fingerprint) []wire.SeriesRef {
	end := len(dst) + len(prints)
	r.locked(func(t *table) {
		tn := t.byID[tenant]
		if tn == nil {
			return
		}
		var hashes [hashindex.PrefetchSize]uint32
		for some := range slices.Chunk(prints, len(hashes)) {
			for i, f := range some {
				hashes[i] = f.Index
			}
			t.index.Prefetch(hashes[:len(some)])
			for _, f := range some {
				dst = append(dst, t.findFingerprint(tn, f))
			}
		}
	})
	for len(dst) < end {
		dst = append(dst, wire.NoRef)
	}
	return dst
}

// findFingerprint compares shard hashes through the rows' check terms. For one ref, different hashes
// have different terms.
func (t *table) findFingerprint(tn *tenant, f wire.Fingerprint) wire.SeriesRef {
	probe := t.index.Probe(f.Index)
	for ref, ok := probe.Next(); ok; ref, ok = probe.Next() {
		if t.row(ref).check == wire.RefCheckOf(wire.SeriesRef(ref), f.Shard) && t.tenantOf(ref) == tn.index {
			return wire.SeriesRef(ref)
		}
	}
	return wire.NoRef
}

func (r tableReader) Extent() (next wire.SeriesRef, newest int64) {
	newest = math.MinInt64
	r.locked(func(t *table) {
		next = wire.SeriesRef(t.next)
		for _, tn := range t.tenants {
			if tn.info.mint <= tn.info.maxt {
				newest = max(newest, tn.info.maxt)
			}
		}
	})
	return next, newest
}

func (r tableReader) EachActive(from, to wire.SeriesRef, since int64, skip func(wire.SeriesRef) bool, visit func(wire.SeriesRef, quorate.TenantID, []byte)) {
	var (
		refs    []uint32
		series  catalog
		tenants []*tenant
	)
	r.locked(func(t *table) {
		series, tenants = t.catalog(), t.tenants
		for ref := uint32(from); ref < min(uint32(to), t.next); ref++ {
			if skip(wire.SeriesRef(ref)) {
				continue
			}
			if s := t.newestOf(ref); s.kind != kindNone && s.time >= since && s.bits != value.StaleNaN {
				refs = append(refs, ref)
			}
		}
	})
	var canonical []byte
	for _, ref := range refs {
		canonical = series.appendCanonical(canonical[:0], ref)
		visit(wire.SeriesRef(ref), tenants[series.tenantOf(ref)].id, canonical)
	}
}
