package tsdbshard

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard/chunk"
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
	r := &indexReader{tv: v.tenant(tenant)}
	refs, err := r.refsOf(ctx, plan.Matchers)
	if err != nil {
		return nil, err
	}
	grouping := r.grouping(plan.Labels())
	e := &kernel.Evaluation{Plan: plan, Series: refs, Scanner: func() (kernel.Scanner, error) {
		s := &scanner{grouping: grouping, view: v}
		s.columns.mint, s.columns.maxt = plan.Range()
		s.columns.brief = true
		s.columns.histograms = plan.TakesHistograms()
		return s, nil
	}}
	e.Variants = func() (kernel.Namer, error) {
		g := r.grouping(kernel.VariantLabels(), false)
		return &g, nil
	}
	return e, nil
}

// refsOf returns the series that match.
func (r *indexReader) refsOf(ctx context.Context, matchers []*labels.Matcher) ([]uint32, error) {
	refs, err := refsOf(ctx, r, matchers)
	for i := range refs {
		refs[i]-- // see refList
	}
	return refs, err
}

// refsOf returns the matching series by their refs in the index.
func refsOf(ctx context.Context, index tsdb.IndexReader, matchers []*labels.Matcher) ([]uint32, error) {
	selected, err := tsdb.PostingsForMatchers(ctx, index, slices.Clone(matchers)...)
	if err != nil {
		return nil, fmt.Errorf("select series: %w", err)
	}
	refs := make([]uint32, 0, 128)
	for selected.Next() {
		refs = append(refs, uint32(selected.At()))
	}
	return refs, selected.Err()
}

// scanner satisfies kernel.Scanner for the series of a view.
type scanner struct {
	grouping
	view    *View
	columns columnReader
	chains  chains
	images  []image
	parts   []part
}

// Scan calls visit with the samples of series.
func (s *scanner) Scan(refs []uint32, visit func(ref uint32, c *kernel.Columns)) error {
	s.images = s.view.liveImages(s.images[:0], refs)
	return s.scan(refs, s.images, visit)
}

// scan is Scan with the series' rows in the live memcache.
func (s *scanner) scan(refs []uint32, live []image, visit func(ref uint32, c *kernel.Columns)) error {
	for i, ref := range refs {
		chain := i % chainsAtOnce
		if end := min(i+chainsAtOnce, len(refs)); chain == 0 {
			s.load(refs[i:end])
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
	if len(v.files)+len(v.frozen) == 0 {
		s.parts = s.parts[:0]
	} else if s.parts, err = v.appendOlderParts(&r.gatherer, s.parts[:0], ref); err != nil {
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
	var c chunk.Chunk
	for i := len(records) - 1; i >= 0 && err == nil; i-- {
		if readRecord(v.liveChunks, records[i], &c); c.MaxTime >= r.mint {
			err = r.addChunk(&c)
		}
	}
	if err != nil {
		return nil, err
	}
	if live.row.rows > 0 {
		r.addTail(live.row.tailIn(v.liveChunks))
	}
	return r.end(), nil
}

// partsPrecede reports whether the parts are floats that ascend, and end before a series' records
// and tail begin.
func (s *scanner) partsPrecede(live *image, records []slabPos) bool {
	next := chunk.Chunk{MinTime: math.MaxInt64}
	if len(records) > 0 {
		readRecord(s.view.liveChunks, records[len(records)-1], &next)
	} else if live.row.rows > 0 {
		next.MinTime = live.row.tailIn(s.view.liveChunks).first()
	}
	return s.parts[len(s.parts)-1].MaxTime < next.MinTime && !hasHistograms(s.parts) && !overlapping(s.parts)
}

// ScanNewest calls visit with the newest sample of each series. It is usually in the
// live memcache, uncompressed, so nothing has to be decoded.
func (s *scanner) ScanNewest(refs []uint32, visit func(ref uint32, value float64)) error {
	s.images = s.view.liveImages(s.images[:0], refs)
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

// grouping selects the labels that identify a series' group, by the labels' numbers.
type grouping struct {
	catalog *catalog
	names   []uint32 // the numbers of their names
	except  bool     // all labels but these identify the group
	builder labels.ScratchBuilder
	loaded  byte // see chains
}

func (r *indexReader) grouping(names []string, except bool) grouping {
	g := grouping{catalog: &r.tv.view.catalog, except: except}
	r.locked(func(_ *table, tn *tenant) {
		for _, name := range names {
			if n, ok := tn.names[name]; ok && int(n) < len(g.catalog.names) && !slices.Contains(g.names, n) {
				g.names = append(g.names, n)
			}
		}
	})
	return g
}

// load brings the labels of at most chainsAtOnce series into the processor's cache, side by side.
func (g *grouping) load(refs []uint32) {
	if len(g.names) == 0 && !g.except {
		return
	}
	var all [chainsAtOnce]slabPos
	for i, ref := range refs {
		all[i] = g.catalog.rows[ref>>pageBits][ref&pageMask].labels
	}
	for _, at := range all[:len(refs)] {
		g.loaded += at.from(g.catalog.slab)[0]
	}
}

func (g *grouping) has(label uint32) bool {
	return slices.Contains(g.names, g.catalog.label(label).name) != g.except
}

// AppendKey appends the numbers of the labels that identify a series' group.
func (g *grouping) AppendKey(key []byte, ref uint32) ([]byte, error) {
	left := len(g.names)
	if left == 0 && !g.except {
		return key, nil
	}
	it, _ := g.catalog.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		if !g.has(id) {
			continue
		}
		key = binary.LittleEndian.AppendUint32(key, id)
		if left--; left == 0 && !g.except {
			break
		}
	}
	return key, nil
}

// Labels returns the labels that identify a series' group.
func (g *grouping) Labels(ref uint32) (labels.Labels, error) {
	b := &g.builder
	b.Reset()
	it, _ := g.catalog.ids(ref)
	for id, ok := it.next(); ok; id, ok = it.next() {
		if g.has(id) {
			b.Add(g.catalog.name(id), g.catalog.value(id))
		}
	}
	return b.Labels(), nil
}
