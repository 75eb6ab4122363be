package kernel

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/query/selection"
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
	// It may leave out series without one. For native histograms, it calls the other function as Scan would.
	ScanNewest(series []uint32, visit func(series uint32, value float64), histograms func(series uint32, c *Columns)) error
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
	// Memo, unless nil, is that of the storage, in which the numbers of series and labels never change.
	// Tenant is the owner of the series.
	Memo   selection.Memo
	Tenant uint64

	memoPattern string // of its keys in Memo
	caches      labelCaches
	mayFill     func() bool // the caches
	days        int         // for how many storages each series stands; 0 is 1
	stateBytes  int         // of the blocks that are merged

	mu      sync.Mutex
	readers []*reader // of the workers
}

// Series are evaluated in blocks. They are large enough that workers rarely wait for
// each other, and small enough that another query soon gets its turn.
const (
	blockSeries = 256
	blockValues = 256 << 10
)

// mostExpected bounds the memory that a wrong guess of the number of groups wastes.
const mostExpected = 2048

// Run evaluates the plan. Its error wraps ErrNotTaken if kernels do not support the
// plan or the result would have too many values.
func (e *Evaluation) Run(ctx context.Context, w *workers.Pool) (*Result, error) {
	mayFill, endFill := w.CacheFill()
	defer endFill()
	if e.mayFill = mayFill; e.Plan.Function == Listed {
		return e.list(ctx)
	}
	if err := e.Room.ReserveStates(len(e.Series) * len(e.Plan.Slices) * stateBytes); err != nil {
		return nil, err
	}
	var settle func(kept int) error
	e.Room, settle = e.Room.Lend()
	e.caches = e.labelCaches()
	all, err := e.groups(ctx, w)
	if err = cmp.Or(err, ctx.Err()); err != nil { // an Evaluator may have given up
		return nil, err
	}
	if err := e.finish(ctx, w, all); err != nil {
		return nil, err
	}
	e.caches.save()
	all.rows = slices.DeleteFunc(all.rows, func(r Row) bool { return r.Steps() == 0 }) // histograms may have given no value
	if cap(all.rows) > 2*len(all.rows) {
		all.rows = slices.Clone(all.rows)
	}
	result := &Result{Rows: all.rows, Samples: all.samples, States: all.states}
	if err := settle(result.Bytes() + e.Plan.Steps()); err != nil {
		return nil, err
	}
	result.Filled = make([]bool, e.Plan.Steps())
	for _, r := range e.readers {
		result.Variant.add(r.variants.found)
		result.addNotes(0, r.evaluator.notes)
		if h := r.evaluator.histograms; h != nil {
			result.addNotes(0, h.notes)
		}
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

// groups returns the groups of all series.
func (e *Evaluation) groups(ctx context.Context, w *workers.Pool) (*groups, error) {
	steps := e.Plan.Steps()
	size := max(min(blockSeries/max(e.days, 1), blockValues/max(steps+len(e.Plan.Slices), 1)), 1)
	blocks := slices.Collect(slices.Chunk(e.Series, size))
	all, limit := newGroups(e.Plan, e.Room), new(valueLimit)
	merged := make(chan *groups, len(blocks)) // workers use their memory again
	err := workers.InBlocks(ctx, w, len(blocks), func() (func(int) (*groups, error), error) {
		if err := e.Room.Reserve(len(e.Plan.Slices) * sliceBytes); err != nil {
			return nil, err
		}
		r, err := e.reader(ctx, steps)
		return func(n int) (found *groups, _ error) {
			select {
			case found = <-merged:
			default:
				found = newBlock(e.Plan, e.Room)
			}
			return found, found.read(r, e.Plan, blocks[n])
		}, err
	}, func(found *groups) error {
		if err := e.addStates(found.states); err != nil {
			return err
		}
		if n := len(found.rows); len(all.rows) == 0 && n > 0 {
			if e.Plan.Aggregation == None || 2*n > size { // later blocks have other groups
				n = min(n*len(blocks), len(e.Series), mostExpected)
			}
			all.expect(n)
		}
		if err := all.merge(found); err != nil {
			return err
		}
		merged <- found
		return limit.check(e.Room, all.rows, all.values)
	})
	for len(merged) > 0 {
		(<-merged).free()
	}
	if err == nil && all.grids.byRow != nil {
		err = cmp.Or(all.endGrids(), e.Room.Check(all.rows))
	}
	return all, err
}

// finish finishes the rows of groups on all cores.
func (e *Evaluation) finish(ctx context.Context, w *workers.Pool, all *groups) error {
	if e.Plan.Aggregation == None { // each block has finished its own
		return nil
	}
	var begun atomic.Int64
	return workers.Each(ctx, w, (len(all.rows)+blockSeries-1)/blockSeries, func() (_ func(int) error, err error) {
		var namer Namer
		if n := int(begun.Add(1)) - 1; n < len(e.readers) {
			namer = e.readers[n]
		} else {
			var s Scanner
			s, err = e.Scanner()
			namer = new(e.labelReader(s))
		}
		return func(n int) error { return all.finish(namer, n*blockSeries, min((n+1)*blockSeries, len(all.rows))) }, err
	})
}
