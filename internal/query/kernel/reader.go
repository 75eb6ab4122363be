package kernel

import (
	"cmp"
	"context"
	"encoding/binary"

	"github.com/quorate/quorate/internal/base/cursor"
)

// reader evaluates series for one worker.
type reader struct {
	labelReader
	evaluator *Evaluator
	steps     int
	newest    newestScanner  // nil unless the plan needs only newest samples
	quantiles *joinedScanner // nil unless the plan is one quantile over several storages
	variants  variants       // without a Namer if the plan keeps the name
	failed    error
	room      Room
	reserved  int // the number of steps for which the evaluator may have scratch space

	seeker   Seeker  // nil unless the plan and the storage allow seeking
	slices   []Slice // for the seeker
	ends     []int64 // of the plan's windows
	timeline Timeline
	states   []States // of the series since takeStates
	left     int      // how many series may still add theirs
	buffer   []byte   // scratch space
	own      States   // scratch space
	starts   Columns  // scratch space of StartTimestamp

	// The row of the current series begins at step first. If the series has histograms, the
	// row's values are all Missing.
	first      int
	row        []float64
	histograms *histogramEvaluator
}

func (e *Evaluation) reader(ctx context.Context, steps int) (*reader, error) {
	s, err := e.Scanner()
	if err != nil {
		return nil, err
	}
	if steps > fewSteps && e.Room.Take != nil {
		bytes := steps // Evaluator.filled
		if e.Plan.StartTimestamps {
			bytes += steps * noteBytes
		}
		if err := e.Room.Take(bytes); err != nil {
			return nil, err
		}
	}
	p := e.Plan
	r := &reader{labelReader: e.labelReader(s), evaluator: NewEvaluator(ctx, p), steps: steps, room: e.Room, reserved: fewSteps, timeline: p.timeline()}
	if p.Function == Newest && steps == 1 && len(p.Slices) == 0 {
		r.newest, _ = s.(newestScanner)
	}
	if p.Function == QuantileOverTime && steps == 1 {
		r.quantiles, _ = s.(*joinedScanner)
	}
	if seeker, ok := s.(Seeker); ok && p.seeks() {
		r.seeker = seeker
		r.slices, r.ends = p.everySlice()
	}
	if p.DropsName() && steps > 0 {
		if r.variants.Namer, err = e.Variants(); err != nil {
			return nil, err
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.readers = append(e.readers, r)
	return r, nil
}

const (
	// fewSteps is the number of steps whose scratch space a worker may have without reserving it.
	fewSteps = 4096
	// scratchBytes is the memory of an Evaluator for each step of a life, with room to grow.
	scratchBytes = 40
)

// reserve reserves scratch space for the life of a series.
func (r *reader) reserve(c *Columns) error {
	if r.steps <= r.reserved || r.room.Take == nil || len(c.Times) == 0 {
		return nil
	}
	_, steps := r.evaluator.plan.life(c.Times[0], c.Times[len(c.Times)-1])
	more := steps - r.reserved
	if more <= 0 {
		return nil
	}
	r.reserved = steps
	return r.room.Take(more * scratchBytes)
}

// seeks reports whether a Seeker may evaluate the plan. Sums of a storage's own steps are not
// made from states, so that they are equal to Prometheus' to the bit.
func (p *Plan) seeks() bool {
	f := p.Function
	return p.Steps() <= fewSteps && f.HasStates() && !f.takesLastTwo() && f != StartTimestamp &&
		(!f.Sums() && !p.SumsResets() || p.Steps() == 0)
}

// read calls visit with the row of each series that has a value. The row begins at step first, has
// a value at both ends, and is valid only during the call.
// read returns the number of samples that were read. It stops at an error of visit.
func (r *reader) read(series []uint32, visit func(series uint32, first int, row []float64) error) (all Samples, err error) {
	r.failed, r.left = nil, len(series)
	note := func(series uint32) {
		if r.failed == nil && r.variants.Namer != nil {
			r.failed = r.variants.add(series)
		}
		if r.failed == nil && len(r.row) > 0 {
			r.failed = visit(series, r.first, r.row)
		}
	}
	evaluate := func(series uint32, c *Columns) {
		if r.failed == nil {
			var samples Samples
			samples, r.failed = r.evaluate(series, c)
			all.Add(samples)
			note(series)
		}
		r.first, r.histograms, r.left = 0, nil, r.left-1
		r.timeline.reset()
	}
	switch {
	case r.newest != nil:
		err = r.newest.ScanNewest(series, func(series uint32, value float64) {
			if r.row = r.evaluator.single(value); !IsMissing(value) {
				all.Add(Samples{1, 1, 1})
			}
			note(series)
		}, evaluate)
	case r.quantiles != nil:
		err = r.quantiles.scanQuantile(r.evaluator.plan, series, func(series uint32, value float64, samples int) {
			r.row, r.evaluator.filled[0] = r.evaluator.single(value), true
			all.Add(Samples{int64(samples), int64(samples), 1})
			note(series)
		}, evaluate)
	case r.seeker != nil:
		err = r.seeker.Seek(series, r.slices, &r.timeline, evaluate)
	default:
		err = r.Scan(series, evaluate)
	}
	return all, cmp.Or(err, r.failed)
}

// evaluate sets the row of a series, or its histograms, and keeps its states. Without columns,
// the timeline has its samples.
func (r *reader) evaluate(series uint32, c *Columns) (samples Samples, err error) {
	if c != nil {
		if err := r.reserve(c); err != nil {
			return samples, err
		}
	}
	wanted := r.evaluator.plan.Slices
	if c != nil && c.Histograms != nil {
		return r.evaluateHistograms(c)
	}
	if r.evaluator.plan.Function == StartTimestamp {
		r.starts.setToStarts(c)
		c = &r.starts
	}
	if len(wanted) > 0 {
		if c != nil {
			r.timeline.addColumns(c, wanted)
		}
		err = r.keepStates(series, wanted)
	}
	switch {
	case r.steps == 0:
	case c == nil:
		r.first, r.row, samples = r.evaluator.rowOf(&r.timeline, r.ends)
	default:
		r.first, r.row, samples = r.evaluator.Row(c)
	}
	return samples, cmp.Or(err, r.evaluator.watch.err)
}

// manyStates is the size in bytes at which States are closed, so that they fit a message.
const manyStates = 256 << 10

func (r *reader) keepStates(series uint32, in []Slice) (err error) {
	if r.timeline.huge {
		return errHuge
	}
	if r.own = r.timeline.appendStates(r.own[:0], in); len(r.own) == 0 {
		return nil
	}
	if r.timeline.NeedsStarts() && len(r.own) > len(in)*maxListedBytes {
		return errManyResets
	}
	r.buffer, err = r.identity(r.buffer, series)
	size := len(r.own) + binary.MaxVarintLen32 + len(r.buffer)
	if n := len(r.states); n == 0 || cap(r.states[n-1])-len(r.states[n-1]) < size {
		r.states = append(r.states, make(States, 0, max(min(r.left*size, manyStates), size)))
	}
	last := &r.states[len(r.states)-1]
	*last = cursor.AppendBytes(append(*last, r.own...), r.buffer)
	return err
}

func (r *reader) takeStates() []States {
	states := r.states
	r.states = nil
	return states
}
