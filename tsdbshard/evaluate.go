package tsdbshard

import (
	"context"
	"math"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard/block"
)

// Evaluate evaluates a plan over the series of a tenant; see kernel.Evaluation.
func (v *View) Evaluate(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan, pool *workers.Pool, room kernel.Room) (*kernel.Result, error) {
	e, err := v.Evaluation(ctx, tenant, plan)
	if err != nil {
		return nil, err
	}
	e.Room = room
	return e.Run(ctx, pool)
}

// Evaluation selects the series of a plan. The evaluation is valid as long as the view.
func (v *View) Evaluation(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan) (*kernel.Evaluation, error) {
	mint, maxt := plan.Range()
	r := &indexReader{tv: v.tenantIn(tenant, mint, maxt)}
	refs, err := r.refsOf(ctx, plan.Matchers)
	if err != nil {
		return nil, err
	}
	grouping := r.grouping(plan.Labels())
	e := &kernel.Evaluation{Plan: plan, Series: refs, Scanner: func() (kernel.Scanner, error) {
		s := &scanner{grouping: grouping, view: v}
		s.columns.mint, s.columns.maxt = plan.Range()
		for _, f := range v.files {
			s.files = append(s.files, f.delta.Scanner(plan.Range()))
		}
		s.columns.histograms = plan.TakesHistograms()
		return s, nil
	}}
	e.Variants = func() (kernel.Namer, error) {
		g := r.grouping(kernel.VariantLabels(), false)
		return &g, nil
	}
	return e, nil
}

// scanner satisfies kernel.Scanner for the series of a view.
type scanner struct {
	grouping
	view    *View
	columns columnReader
	chains  chains
	files   []*block.DeltaScanner
	images  []image
	parts   []part
}

// Scan calls visit with the samples of series.
func (s *scanner) Scan(refs []uint32, visit func(ref uint32, c *kernel.Columns)) error {
	s.images = s.view.liveImages(slices.Grow(s.images[:0], len(refs)), refs)
	defer s.columns.releaseTable()
	return s.scan(refs, s.images, visit)
}

// scan is Scan with the series' rows in the live memcache.
func (s *scanner) scan(refs []uint32, live []image, visit func(ref uint32, c *kernel.Columns)) error {
	for i, ref := range refs {
		chain := i % chainsAtOnce
		if end := min(i+chainsAtOnce, len(refs)); chain == 0 {
			for n, f := range s.files {
				if err := f.Find(refs[i:end]); err != nil {
					return s.view.files[n].read(err)
				}
			}
			s.Load(refs[i:end])
			s.chains.find(s.view.liveChunks, live[i:end], s.columns.mint, s.columns.maxt)
		}
		c, err := s.read(ref, &live[i], chain)
		if err != nil {
			return err
		}
		if c != nil {
			visit(ref, c)
		}
	}
	return nil
}

// AppendLabels appends all labels of a series.
func (s *scanner) AppendLabels(dst []byte, ref uint32) ([]byte, error) {
	return s.catalog.appendCanonical(dst, ref), nil
}

// read returns the samples of a series, or nil if it has none in the wanted range. Floats in order
// come directly from the records of the live memcache: building parts would take a quarter of a query.
func (s *scanner) read(ref uint32, live *image, chain int) (_ *kernel.Columns, err error) {
	v, r, records := s.view, &s.columns, s.chains.records[chain]
	if err := s.findOlderParts(ref, chain); err != nil {
		return nil, err
	}
	if !live.floatsInOrder() || s.chains.histograms[chain] || len(s.parts) > 0 && !s.partsPrecede(live, records) {
		if s.parts, err = live.appendParts(&r.gatherer, s.parts, v.liveChunks); err != nil {
			return nil, err
		}
		return r.read(s.parts)
	}
	r.begin()
	err = r.addParts(s.parts)
	for i := len(records) - 1; i >= 0 && err == nil; i-- {
		err = r.addRecord(v.liveChunks, records[i])
	}
	if err != nil {
		return nil, err
	}
	if live.row.rows > 0 {
		r.addTail(live.row.tailIn(v.liveChunks))
	}
	return r.end(), nil
}

// findOlderParts sets the parts of a series in files and frozen memcaches, as View.appendParts does.
func (s *scanner) findOlderParts(ref uint32, chain int) (err error) {
	v, g := s.view, &s.columns.gatherer
	if s.parts = s.parts[:0]; len(v.files)+len(v.frozen) == 0 {
		return nil
	}
	gone := v.tombstones.of(ref)
	for i := 0; i < len(v.files) && err == nil; i++ {
		s.parts, err = v.files[i].appendUndeleted(g, s.parts, s.files[i].Chunks(chain), gone)
	}
	for i := 0; i < len(v.frozen) && err == nil; i++ {
		s.parts, err = v.frozen[i].appendParts(g, s.parts, ref, gone)
	}
	return err
}

// partsPrecede reports whether the parts are floats that ascend, and end before a series' records
// and tail begin.
func (s *scanner) partsPrecede(live *image, records []floatRecord) bool {
	next := int64(math.MaxInt64)
	if len(records) > 0 {
		next = firstTime(records[len(records)-1].times.from(s.view.liveChunks))
	} else if live.row.rows > 0 {
		next = live.row.tailIn(s.view.liveChunks).first()
	}
	return s.parts[len(s.parts)-1].MaxTime < next && !hasHistograms(s.parts) && !overlapping(s.parts)
}

// ScanNewest calls visit with the newest sample of each series. It is usually in the
// live memcache, uncompressed, so nothing has to be decoded.
func (s *scanner) ScanNewest(refs []uint32, visit func(ref uint32, value float64)) error {
	s.images = s.view.liveImages(slices.Grow(s.images[:0], len(refs)), refs)
	last := func(ref uint32, c *kernel.Columns) {
		if at := c.UpTo(s.columns.maxt); at > 0 && c.Times[at-1] >= s.columns.mint {
			visit(ref, c.Values[at-1])
		}
	}
	done := 0
	for i, ref := range refs {
		value, known := s.newestOf(&s.images[i])
		if !known {
			continue
		}
		if done < i {
			if err := s.scan(refs[done:i], s.images[done:], last); err != nil {
				return err
			}
		}
		visit(ref, value)
		done = i + 1
	}
	return s.scan(refs[done:], s.images[done:], last)
}

// newestOf returns the newest wanted sample of a series if it is uncompressed in the
// live memcache, and no file or frozen memcache can have one as late.
func (s *scanner) newestOf(img *image) (value float64, known bool) {
	if img.extra != nil || img.row.rows == 0 {
		return 0, false
	}
	value = kernel.Missing()
	for r := img.row.tailIn(s.view.liveChunks).read(); r.next() && r.time <= s.columns.maxt; {
		known = r.time > s.view.forgotten
		if r.time >= s.columns.mint {
			value = math.Float64frombits(r.bits)
		}
	}
	return value, known
}
