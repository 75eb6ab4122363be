package salvage

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/prometheus/model/metadata"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// sealedFile is the reader of a canonical block.
type sealedFile struct {
	block *block.Canonical
	lost  func(error)
}

func (s Source) openSealed(_ context.Context, lost func(error)) (*Content, error) {
	id, err := identify(s.Path)
	if err != nil {
		return nil, err
	}
	if id.Canonical == nil {
		return nil, errors.New("it is a block of an open set, and no sealed file")
	}
	f, err := durable.Disk{}.Open(s.Path)
	if err != nil {
		return nil, err
	}
	b, err := block.OpenCanonical(f, *id.Canonical, block.WithCache(block.NewCache(cacheBytes)), block.WithDamaged(s.Path, nil))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	c := &Content{
		Set: id.Canonical.Set, Sealed: true, MinTime: id.Summary.MinTime, MaxTime: id.Summary.MaxTime,
		Version: fmt.Sprintf("set %d sealed as %08x", id.Canonical.Set, id.Summary.Directory), reader: sealedFile{block: b, lost: lost},
	}
	for _, tenant := range b.Tenants() {
		if b.Tenant(tenant).NumSeries() > 0 {
			c.Tenants = append(c.Tenants, tenant)
		}
	}
	return c, nil
}

// Count implements reader.
func (s sealedFile) Count(id quorate.TenantID) (series, samples uint64) {
	stats := s.block.Tenant(id).Meta().Stats
	return stats.NumSeries, stats.NumSamples
}

// Metadata implements reader.
func (s sealedFile) Metadata(id quorate.TenantID) map[string]metadata.Metadata {
	found, err := s.block.Tenant(id).Metadata("")
	if err != nil {
		s.lost(fmt.Errorf("metadata of metrics: %w", err))
	}
	return found
}

// Each implements reader. A damaged page costs only the series that need it.
func (s sealedFile) Each(id quorate.TenantID, skip uint32, visit func(*Series) error) error {
	tenant := s.block.Tenant(id)
	r, err := tenant.SeriesReader(nil, true)
	if err != nil {
		s.lost(fmt.Errorf("all %d series of tenant %d: %w", tenant.NumSeries(), id, err))
		return nil
	}
	var series Series
	var chunks []chunk.Chunk
	for ref := uint64(skip) + 1; ref <= tenant.NumSeries(); ref++ {
		series = Series{Runs: series.Runs[:0]}
		if series.Labels, err = r.Labels(uint32(ref)); err != nil {
			s.lost(err)
			series = Series{} // it keeps its place in the order
		} else {
			if chunks, err = r.AppendChunks(chunks[:0], uint32(ref)); err != nil {
				s.lost(err)
			}
			for i := range chunks {
				series.Runs = append(series.Runs, &chunks[i])
			}
			if series.Exemplars, err = tenant.Exemplars(ref); err != nil {
				s.lost(err)
			}
		}
		if err := visit(&series); err != nil {
			return err
		}
	}
	return nil
}

// Close implements reader.
func (s sealedFile) Close() error { return s.block.Release() }
