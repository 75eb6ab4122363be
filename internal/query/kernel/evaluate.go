package kernel

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/query/workers"
)

// Scanner reads the series of a storage for one worker. The storage assigns the series'
// numbers.
type Scanner interface {
	// Scan calls visit with the samples of each series within Plan.Range. It may leave
	// out series without samples. The columns are valid until visit returns.
	Scan(series []uint32, visit func(series uint32, c *Columns)) error
	Namer // of Plan.Labels
}

// Namer reads some of the labels of series for one worker.
type Namer interface {
	// AppendKey appends the numbers of these labels. Equal labels have equal numbers.
	AppendKey(key []byte, series uint32) ([]byte, error)
	// Labels returns these labels.
	Labels(series uint32) (labels.Labels, error)
}

// newestScanner is a Scanner that can find the newest sample of a series without
// reading earlier ones.
type newestScanner interface {
	Scanner
	// ScanNewest calls visit with the newest sample of each series within Plan.Range.
	// It may leave out series without one.
	ScanNewest(series []uint32, visit func(series uint32, value float64)) error
}

// Evaluation is the evaluation of a plan over series of one storage. It runs once.
type Evaluation struct {
	Plan *Plan
	// Series are the series that Plan.Matchers select.
	Series []uint32
	// Scanner returns a reader for another worker.
	Scanner func() (Scanner, error)
	// Variants returns a reader of VariantLabels for another worker.
	Variants func() (Namer, error)
	// Room limits the result.
	Room Room

	mu      sync.Mutex
	readers []*reader // of the workers
}

// Series are evaluated in blocks. They are large enough that workers rarely wait for
// each other, and small enough that another query soon gets its turn.
const (
	blockSeries = 256
	blockValues = 64 << 10
)

// Run evaluates the plan. Its error wraps ErrNotTaken if kernels do not support the
// plan or the result would have too many values.
func (e *Evaluation) Run(ctx context.Context, w *workers.Pool) (*Result, error) {
	steps := e.Plan.Steps()
	size := min(blockSeries, max(blockValues/steps, 1))
	blocks := slices.Collect(slices.Chunk(e.Series, size))
	run := e.groups
	if e.Plan.Aggregation == None {
		run = e.rows
	}
	result, err := run(ctx, w, blocks, steps)
	if err != nil {
		return nil, err
	}
	result.Filled = make([]bool, steps)
	for _, r := range e.readers {
		result.Variant.add(r.variants.found)
		for i, filled := range r.evaluator.filled {
			result.Filled[i] = result.Filled[i] || filled
		}
	}
	return result, nil
}

// reader evaluates series for one worker.
type reader struct {
	Scanner
	evaluator *Evaluator
	row       []float64
	newest    newestScanner // nil unless the plan needs only newest samples
	variants  variants      // without a Namer if the plan keeps the name
	failed    error

	// histograms are those of the current series, in place of its row.
	histograms []*histogram.FloatHistogram
	named      []uint32 // the series of rows
}

func (e *Evaluation) reader(steps int) (*reader, error) {
	s, err := e.Scanner()
	if err != nil {
		return nil, err
	}
	r := &reader{Scanner: s, evaluator: NewEvaluator(e.Plan), row: make([]float64, steps)}
	if e.Plan.Function == Newest && steps == 1 {
		r.newest, _ = s.(newestScanner)
	}
	if e.Plan.DropsName() {
		if r.variants.Namer, err = e.Variants(); err != nil {
			return nil, err
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.readers = append(e.readers, r)
	return r, nil
}

// read calls visit with the row of each series, which is valid only during the call. It
// returns the number of samples that were read. It stops at an error of visit.
func (r *reader) read(series []uint32, visit func(series uint32, row []float64) error) (all Samples, err error) {
	r.failed = nil
	note := func(series uint32) {
		if r.failed == nil && r.variants.Namer != nil {
			r.failed = r.variants.add(series)
		}
		if r.failed == nil {
			r.failed = visit(series, r.row)
		}
	}
	if r.newest != nil {
		err = r.newest.ScanNewest(series, func(series uint32, value float64) {
			r.row[0] = value
			all.Add(r.evaluator.value(r.row))
			note(series)
		})
	} else {
		err = r.Scan(series, func(series uint32, c *Columns) {
			if r.failed != nil {
				return
			}
			if c.Histograms == nil {
				all.Add(r.evaluator.Row(c, r.row))
				note(series)
				return
			}
			var samples Samples
			if r.histograms, samples, r.failed = r.evaluator.HistogramRow(c); r.failed == nil {
				all.Add(samples)
				note(series)
			}
			r.histograms = nil
		})
	}
	if err == nil {
		err = r.failed
	}
	return all, err
}

func (e *Evaluation) groups(ctx context.Context, w *workers.Pool, blocks [][]uint32, steps int) (*Result, error) {
	all, room := newGroups(e.Plan, steps), growing{Room: e.Room, steps: steps}
	err := workers.InBlocks(ctx, w, len(blocks), func() (func(int) (*groups, error), error) {
		r, err := e.reader(steps)
		var key []byte
		return func(n int) (found *groups, err error) {
			found = newGroups(e.Plan, steps)
			found.samples, err = r.read(blocks[n], func(series uint32, row []float64) (err error) {
				if key, err = r.AppendKey(key[:0], series); err != nil {
					return err
				}
				if group := found.of(key, series); r.histograms != nil {
					group.addHistograms(r.histograms)
				} else {
					group.add(e.Plan.Aggregation, row)
				}
				return nil
			})
			return found, err
		}, err
	}, func(found *groups) error {
		all.merge(found)
		return room.to(len(all.rows))
	})
	if err != nil {
		return nil, err
	}
	s, err := e.Scanner()
	if err != nil {
		return nil, err
	}
	return all.result(s.Labels)
}

func (e *Evaluation) rows(ctx context.Context, w *workers.Pool, blocks [][]uint32, steps int) (*Result, error) {
	if err := e.Room.Reserve(len(e.Series), steps); err != nil {
		return nil, err
	}
	all := new(Result)
	var histograms atomic.Int64 // the number of values as which they count
	err := workers.InBlocks(ctx, w, len(blocks), func() (func(int) (*Result, error), error) {
		r, err := e.reader(steps)
		note := func(row []*histogram.FloatHistogram) error {
			values, err := e.Room.reserveHistograms(row)
			return cmp.Or(err, e.Room.Check(1, int(histograms.Add(int64(values)))))
		}
		return func(n int) (*Result, error) { return r.rows(e.Plan, blocks[n], note) }, err
	}, func(found *Result) error {
		all.Rows = append(all.Rows, found.Rows...)
		all.Samples.Add(found.Samples)
		return e.Room.Check(len(all.Rows), steps)
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// rows returns the rows of the series that have any value and are selected by topk or
// bottomk. It calls keeps before it keeps native histograms.
func (r *reader) rows(plan *Plan, series []uint32, keeps func([]*histogram.FloatHistogram) error) (found *Result, err error) {
	found = new(Result)
	r.named = r.named[:0]
	found.Samples, err = r.read(series, func(series uint32, row []float64) error {
		partial := Partial{Values: row}
		if r.histograms != nil {
			if err := keeps(r.histograms); err != nil {
				return err
			}
			partial = None.partial(len(row))
			partial.addHistograms(r.histograms)
		}
		if partial.empty() {
			return nil
		}
		if r.histograms == nil {
			partial.Values = slices.Clone(row)
		}
		found.Rows, r.named = append(found.Rows, Row{Partial: partial}), append(r.named, series)
		return nil
	})
	if err != nil {
		return nil, err
	}
	kept, chosen := found.Rows[:0], plan.chooses(found.Rows) // before adding labels, which takes longer
	for i, series := range r.named {
		if !chosen(i) {
			continue
		}
		row := found.Rows[i]
		if row.Labels, err = r.Labels(series); err != nil {
			return nil, err
		}
		kept = append(kept, row)
	}
	found.Rows = kept
	return found, nil
}

func isThere(v float64) bool { return !IsMissing(v) }
