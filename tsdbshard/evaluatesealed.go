package tsdbshard

import (
	"context"
	"encoding/binary"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// Evaluate evaluates a plan over the series of a tenant; see kernel.Evaluation.
func (v *SealedView) Evaluate(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan, pool *workers.Pool, room kernel.Room) (*kernel.Result, error) {
	mint, maxt := plan.Range()
	t := v.block.TenantIn(tenant, mint, maxt)
	index, err := t.Index()
	if err != nil {
		return nil, err
	}
	refs, err := refsOf(ctx, index, plan.Matchers)
	if err != nil {
		return nil, err
	}
	var gone tombstoneList
	if mask := v.masks.of(tenant); mask != nil {
		if gone, err = mask.tombstones(t); err != nil { //nolint:contextcheck // other queries wait for it, too
			return nil, err
		}
	}
	names, except := plan.Labels()
	e := kernel.Evaluation{Plan: plan, Series: refs, Room: room, Scanner: func() (kernel.Scanner, error) {
		series, err := t.SeriesReader(names, except)
		s := &sealedScanner{sealedNamer: sealedNamer{SeriesReader: series}, gone: gone}
		s.columns.mint, s.columns.maxt, s.columns.histograms = mint, maxt, plan.TakesHistograms()
		return s, err
	}}
	e.Variants = func() (kernel.Namer, error) {
		series, err := t.SeriesReader(kernel.VariantLabels(), false)
		return &sealedNamer{SeriesReader: series}, err
	}
	return e.Run(ctx, pool)
}

// sealedScanner satisfies kernel.Scanner for the series of a sealed file.
type sealedScanner struct {
	sealedNamer
	gone    tombstoneList
	columns columnReader
	chunks  []chunk.Chunk
	parts   []part
}

var _ kernel.Scanner = (*sealedScanner)(nil)

// Scan calls visit with the samples of series.
func (s *sealedScanner) Scan(refs []uint32, visit func(ref uint32, c *kernel.Columns)) (err error) {
	for _, ref := range refs {
		if s.chunks, err = s.AppendChunks(s.chunks[:0], ref); err != nil {
			return err
		}
		s.parts = s.parts[:0]
		for i := range s.chunks {
			s.parts = append(s.parts, part{Chunk: s.chunks[i]})
		}
		if s.parts, err = s.columns.mask(s.parts, 0, s.gone.of(ref).intervals()); err != nil {
			return err
		}
		if len(s.parts) == 0 {
			continue
		}
		c, err := s.columns.read(s.parts)
		if err != nil {
			return err
		}
		visit(ref, c)
	}
	return nil
}

// sealedNamer satisfies kernel.Namer for the series of a sealed file.
type sealedNamer struct {
	*block.SeriesReader
	pairs []uint32
}

// AppendKey appends the numbers of a series' selected labels.
func (s *sealedNamer) AppendKey(key []byte, ref uint32) (_ []byte, err error) {
	if s.pairs, err = s.AppendPairs(s.pairs[:0], ref); err != nil {
		return nil, err
	}
	for _, p := range s.pairs {
		key = binary.LittleEndian.AppendUint32(key, p)
	}
	return key, nil
}
