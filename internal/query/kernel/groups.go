package kernel

import "sync"

// groups collects the rows of series by group. Without an aggregation, each series is one. With
// one, the rows get their labels once, at the end.
type groups struct {
	memory rowMemory
	steps  Span // of the plan

	rows   []Row
	series []uint32 // one of each row
	keys   []string // of each row of an aggregation; see Scanner.AppendKey
	byKey  map[string]int
	last   int // the row of the previous series
	// values is at least what the rows count against Room.MaxValues.
	values int
	grids  grids

	samples Samples
	states  []States
}

func newGroups(plan *Plan, room Room) *groups {
	return &groups{memory: rowMemory{aggregation: plan.Aggregation, room: room}, steps: Span{0, plan.Steps()}}
}

// expect makes room for a number of groups, before the first one.
func (g *groups) expect(n int) {
	if g.rows, g.series = make([]Row, 0, n), make([]uint32, 0, n); g.memory.aggregation != None {
		g.keys, g.byKey = make([]string, 0, n), make(map[string]int, n)
	}
}

// spareBlocks have the lists of merged blocks, without any values.
var spareBlocks = sync.Pool{New: func() any { return new(groups) }}

// newBlock is newGroups for groups that will be merged.
func newBlock(plan *Plan, room Room) *groups {
	g := spareBlocks.Get().(*groups)
	g.memory, g.steps = rowMemory{aggregation: plan.Aggregation, room: room, recycles: true}, Span{0, plan.Steps()}
	return g
}

// free ends the use of a block that was merged.
func (g *groups) free() {
	clear(g.rows[:cap(g.rows)])
	g.memory, g.states = rowMemory{}, nil
	spareBlocks.Put(g)
}

// read adds a block of series.
func (g *groups) read(r *reader, plan *Plan, block []uint32) (err error) {
	var key []byte
	g.samples, err = r.read(block, func(series uint32, first int, values []float64) (err error) {
		if plan.Aggregation != None {
			if key, err = r.AppendKey(key[:0], series); err != nil {
				return err
			}
		}
		if r.histograms != nil {
			g.of(key, series)
			return g.addHistograms(g.last, Span{first, first + len(values)}, r.histograms)
		}
		return g.add(g.of(key, series), first, values)
	})
	if g.states = r.takeStates(); err != nil || plan.Aggregation != None {
		return err
	}
	g.prune(plan)
	return g.finish(r, 0, len(g.rows)) // while their labels are in the processor's cache
}

// of returns the group with a key; series is a member of it.
func (g *groups) of(key []byte, series uint32) *Row {
	if len(g.keys) > 0 && string(key) == g.keys[g.last] {
		return &g.rows[g.last]
	}
	if at, ok := g.byKey[string(key)]; ok {
		g.last = at
		return &g.rows[at]
	}
	return g.append(string(key), series)
}

// append adds a group without steps.
func (g *groups) append(key string, series uint32) *Row {
	g.last = len(g.rows)
	g.rows, g.series = append(grown(g.rows, 1), Row{}), append(g.series, series)
	if g.memory.aggregation != None {
		if g.byKey == nil {
			g.byKey = make(map[string]int)
		}
		g.keys, g.byKey[key] = append(g.keys, key), g.last
	}
	return &g.rows[g.last]
}

// add adds the values of a series to its group, and may change them.
func (g *groups) add(to *Row, first int, values []float64) error {
	a := g.memory.aggregation
	if to.Steps() == 0 {
		a.alone(values)
		return g.memory.keep(to, first, values)
	}
	err := g.memory.cover(to, Span{first, first + len(values)}, g.steps)
	if err == nil {
		to.add(a, first-to.First, values)
	}
	return err
}

// prune drops the rows that topk or bottomk cannot select.
func (g *groups) prune(plan *Plan) {
	if plan.Top == 0 {
		return
	}
	kept := 0
	for i, chosen := range plan.top(g.rows) {
		if chosen {
			g.rows[kept], g.series[kept] = g.rows[i], g.series[i]
			kept++
		} else {
			g.memory.release(&g.rows[i])
		}
	}
	g.rows, g.series = g.rows[:kept], g.series[:kept]
}

// merge moves the groups of a block here. A new group is not copied. The block keeps the memory of
// the others for its next series.
func (g *groups) merge(block *groups) (err error) {
	g.samples.Add(block.samples)
	g.states = append(g.states, block.states...)
	for i := 0; i < len(block.rows) && err == nil; i++ {
		from, key := &block.rows[i], ""
		if len(block.keys) > 0 {
			key = block.keys[i]
		}
		at, known := g.byKey[key]
		if known {
			err = g.mergeRow(&g.rows[at], from)
			block.memory.release(from)
		} else {
			*g.append(key, block.series[i]) = *from
			g.values += from.mostValues()
			at, err = g.last, g.memory.reserve(2*rowBytes+len(key))
		}
		if err == nil && block.grids.byRow != nil {
			err = g.mergeGrid(at, block, i)
		}
	}
	block.grids = grids{}
	block.rows, block.series, block.keys = block.rows[:0], block.series[:0], block.keys[:0]
	clear(block.byKey)
	return err
}

func (g *groups) mergeRow(to, from *Row) error {
	values, bytes := to.mostValues(), to.histogramBytes()+from.histogramBytes()
	if err := g.memory.cover(to, from.span(), g.steps); err != nil {
		return err
	}
	to.merge(g.memory.aggregation, &from.Partial, from.First-to.First)
	g.values += to.mostValues() - values
	return g.memory.reserve(to.histogramBytes() - bytes)
}

// finish gives some rows their labels, and frees what they hold beyond their lives.
func (g *groups) finish(namer Namer, from, to int) (err error) {
	bytes := 0
	for i := from; i < to; i++ {
		r := &g.rows[i]
		held := r.capacity()
		if !r.isPlain() {
			r.cut(g.steps)
		}
		if !r.shared && held > r.Steps()+r.Steps()/2+sharedSteps {
			r.Partial = r.clone()
		}
		if r.Labels, err = namer.Labels(g.series[i]); err != nil {
			return err
		}
		bytes += int(r.Labels.ByteSize())
	}
	return g.memory.room.Reserve(bytes)
}
