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
	// AppendLabels appends all labels of a series, as wire.AppendLabel does.
	AppendLabels(dst []byte, series uint32) ([]byte, error)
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

// Seeker is a Scanner that can find the states of a series without decoding all samples.
type Seeker interface {
	Scanner
	// Seek is Scan, but for some series it adds the samples in the slices to a timeline instead,
	// with a cut between slices. Then it calls visit without columns.
	Seek(series []uint32, slices []Slice, to *Timeline, visit func(series uint32, c *Columns)) error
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

	days       int // for how many storages each series stands; 0 is 1
	stateBytes int // of the blocks that are merged

	mu      sync.Mutex
	readers []*reader // of the workers
}

// Series are evaluated in blocks. They are large enough that workers rarely wait for
// each other, and small enough that another query soon gets its turn.
const (
	blockSeries = 256
	blockValues = 64 << 10
)

// spareGroups is how many merged results of blocks wait for a worker to use their memory again.
const spareGroups = 4

// Run evaluates the plan. Its error wraps ErrNotTaken if kernels do not support the
// plan or the result would have too many values.
func (e *Evaluation) Run(ctx context.Context, w *workers.Pool) (*Result, error) {
	steps := e.Plan.Steps()
	size := max(min(blockSeries/max(e.days, 1), blockValues/max(steps+len(e.Plan.Slices), 1)), 1)
	if err := e.Room.ReserveStates(len(e.Series) * len(e.Plan.Slices) * stateBytes); err != nil {
		return nil, err
	}
	blocks := slices.Collect(slices.Chunk(e.Series, size))
	run := e.groups
	if e.Plan.Aggregation == None && steps > 0 {
		run = e.rows
	}
	result, err := run(ctx, w, blocks, steps)
	if err = cmp.Or(err, ctx.Err()); err != nil { // an Evaluator may have given up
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

// addStates reserves memory for the states of a block, whose labels and resets were not known
// in advance.
func (e *Evaluation) addStates(more []States) error {
	for _, states := range more {
		e.stateBytes += len(states)
	}
	return e.Room.ReserveStates(e.stateBytes)
}

func (e *Evaluation) groups(ctx context.Context, w *workers.Pool, blocks [][]uint32, steps int) (*Result, error) {
	all, room := newGroups(e.Plan, steps), growing{Room: e.Room, steps: steps}
	merged := make(chan *groups, spareGroups)
	err := workers.InBlocks(ctx, w, len(blocks), func() (func(int) (*groups, error), error) {
		r, err := e.reader(ctx, steps)
		var key []byte
		return func(n int) (found *groups, err error) {
			select {
			case found = <-merged:
				found.reset()
			default:
				found = newGroups(e.Plan, steps)
			}
			found.samples, err = r.read(blocks[n], func(series uint32, first int, row []float64) (err error) {
				if key, err = r.AppendKey(key[:0], series); err != nil {
					return err
				}
				if group := found.of(key, series); r.histograms != nil {
					group.addHistograms(first, r.histograms)
				} else {
					group.add(e.Plan.Aggregation, first, row)
				}
				return nil
			})
			found.states = r.takeStates()
			return found, err
		}, err
	}, func(found *groups) error {
		all.merge(found)
		err := cmp.Or(e.addStates(found.states), room.to(len(all.rows)))
		select {
		case merged <- found:
		default:
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return all.result(func(series uint32) (labels.Labels, error) { return e.readers[0].Labels(series) })
}

func (e *Evaluation) rows(ctx context.Context, w *workers.Pool, blocks [][]uint32, steps int) (*Result, error) {
	if err := e.Room.Reserve(len(e.Series), steps); err != nil {
		return nil, err
	}
	all := new(Result)
	var histograms atomic.Int64 // the number of values as which they count
	err := workers.InBlocks(ctx, w, len(blocks), func() (func(int) (*Result, error), error) {
		r, err := e.reader(ctx, steps)
		note := func(row []*histogram.FloatHistogram) error {
			values, err := e.Room.reserveHistograms(row)
			return cmp.Or(err, e.Room.Check(1, int(histograms.Add(int64(values)))))
		}
		return func(n int) (*Result, error) { return r.rows(e.Plan, blocks[n], note) }, err
	}, func(found *Result) error {
		all.Rows, all.States = append(all.Rows, found.Rows...), append(all.States, found.States...)
		all.Samples.Add(found.Samples)
		return cmp.Or(e.addStates(found.States), e.Room.Check(len(all.Rows), steps))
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
	found.Samples, err = r.read(series, func(series uint32, first int, row []float64) error {
		partial := None.partial(plan.Steps())
		partial.add(None, first, row)
		if r.histograms != nil {
			if err := keeps(r.histograms); err != nil {
				return err
			}
			partial.addHistograms(first, r.histograms)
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
	found.Rows, found.States = kept, r.takeStates()
	return found, nil
}

func isThere(v float64) bool { return !IsMissing(v) }
