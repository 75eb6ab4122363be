package kernel

import (
	"cmp"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
)

// Joined presents several storages as one, in which a series has its samples from all of them.
// It is for windows that span storages and have no states, and for storages that cannot evaluate
// a plan themselves. It holds the labels of all series, but the samples of only one for each worker.
type Joined struct {
	sources  []*Source
	series   []joinedSeries
	byLabels map[string]int
	parts    int
	builder  labels.ScratchBuilder
}

type joinedSeries struct {
	labels labels.Labels
	parts  []joinedPart // in order of time
}

type joinedPart struct{ source, series uint32 }

// Source is the series of a storage in some time.
type Source struct {
	time    Slice
	series  []uint32
	scanner func() (Scanner, error)
	labels  []byte
	ends    []int // of each series' labels
}

// Source reads the labels of the evaluation's series. Only their samples in a slice will count.
func (e *Evaluation) Source(time Slice) (*Source, error) {
	s := &Source{time: time, series: e.Series, scanner: e.Scanner, ends: make([]int, len(e.Series))}
	scanner, err := e.Scanner()
	for i := 0; i < len(e.Series) && err == nil; i++ {
		s.labels, err = scanner.AppendLabels(s.labels, e.Series[i])
		s.ends[i] = len(s.labels)
	}
	return s, err
}

// The memory of a joined series without its labels, and of a part, with room to grow.
const joinedBytes, partBytes = 128, 12

// Add adds a source. Sources must come in order of time. Those of the same time must have
// different series.
func (j *Joined) Add(s *Source, room Room) error {
	if j.byLabels == nil {
		j.byLabels = make(map[string]int)
	}
	bytes, from := len(s.series)*partBytes, 0
	for i, to := range s.ends {
		at, ok := j.byLabels[string(s.labels[from:to])]
		if !ok {
			identity := string(s.labels[from:to])
			ls := labelsOf(&j.builder, s.labels[from:to])
			at, bytes = len(j.series), bytes+joinedBytes+2*len(identity)
			j.series, j.byLabels[identity] = append(j.series, joinedSeries{labels: ls}), at
		}
		j.series[at].parts = append(j.series[at].parts, joinedPart{uint32(len(j.sources)), s.series[i]})
		from = to
	}
	j.parts += len(s.series)
	j.sources = append(j.sources, &Source{time: s.time, scanner: s.scanner})
	return room.Reserve(bytes)
}

// Evaluation returns the evaluation of a plan over all series.
func (j *Joined) Evaluation(plan *Plan, room Room) *Evaluation {
	e := &Evaluation{Plan: plan, Room: room, Series: make([]uint32, len(j.series)), days: j.parts / max(len(j.series), 1)}
	for i := range e.Series {
		e.Series[i] = uint32(i)
	}
	e.Scanner = func() (Scanner, error) {
		return &joinedScanner{joinedNamer: joinedNamer{j, newGrouper(plan.Labels())}, room: room, table: thinnedTable{plan: plan}, keepsMarkers: plan.Function.selects()}, nil
	}
	e.Variants = func() (Namer, error) { return &joinedNamer{j, newGrouper(VariantLabels(), false)}, nil }
	return e
}

type joinedNamer struct {
	*Joined
	grouper
}

// AppendKey appends bytes that identify a series' group.
func (n *joinedNamer) AppendKey(key []byte, series uint32) ([]byte, error) {
	return append(key, n.keyOf(n.series[series].labels)...), nil
}

// Labels returns the labels of a series' group.
func (n *joinedNamer) Labels(series uint32) (labels.Labels, error) {
	return n.labelsOf(n.series[series].labels), nil
}

// joinedScanner reads the series of a Joined for one worker.
type joinedScanner struct {
	joinedNamer
	scanners     []Scanner // by source; nil until it is needed
	columns      Columns
	table        thinnedTable // of the columns
	keepsMarkers bool
	quantile     boundedQuantile
	room         Room
	values, held int // the memory of the columns, and what is reserved, in values as Prometheus counts them
}

// AppendLabels appends all labels of a series.
func (s *joinedScanner) AppendLabels(dst []byte, series uint32) ([]byte, error) {
	return appendLabels(dst, s.series[series].labels), nil
}

// Scan calls visit with the samples of series.
func (s *joinedScanner) Scan(series []uint32, visit func(uint32, *Columns)) error {
	c := &s.columns
	for _, n := range series {
		s.begin()
		for _, part := range s.series[n].parts {
			if err := cmp.Or(s.append(part), s.reserve()); err != nil {
				return err
			}
		}
		if c.Histograms != nil {
			if err := c.useHistograms(c.Histograms); err != nil {
				return err
			}
		}
		if len(c.Times) > 0 {
			visit(n, c)
		}
	}
	return nil
}

// begin empties the columns for another series.
func (s *joinedScanner) begin() {
	c := &s.columns
	c.Times, c.Values, c.Starts, c.Histograms = c.Times[:0], c.Values[:0], c.Starts[:0], nil
	s.table.Reset()
	c.Run, c.Unmarked, s.values = c.Run+1, !s.keepsMarkers, 0
}

func (s *joinedScanner) scannerOf(part joinedPart) (_ Scanner, err error) {
	if s.scanners == nil {
		s.scanners = make([]Scanner, len(s.sources))
	}
	if s.scanners[part.source] == nil {
		s.scanners[part.source], err = s.sources[part.source].scanner()
		err = cmp.Or(err, s.room.Reserve(scannerBytes))
		if c, ok := s.scanners[part.source].(Confiner); ok {
			c.Confine(s.sources[part.source].time)
		}
	}
	return s.scanners[part.source], err
}

// The memory of a sample in columns, and of the page that a scanner holds.
const sampleBytes, scannerBytes = 16, 32 << 10

// reserve reserves memory for the longest series so far.
func (s *joinedScanner) reserve() error {
	need := s.values + len(s.columns.Starts)/2
	if err := s.room.checkCount(s.values); err != nil || need <= s.held {
		return err
	}
	more := 2*need - s.held // as the columns grow
	s.held += more
	return s.room.Reserve(more * sampleBytes)
}

// append appends the samples of a part to the columns.
func (s *joinedScanner) append(part joinedPart) error {
	source, c := s.sources[part.source], &s.columns
	scanner, err := s.scannerOf(part)
	if err != nil {
		return err
	}
	return scanner.Scan([]uint32{part.series}, func(_ uint32, more *Columns) {
		from, to := more.UpTo(source.time.After), more.UpTo(source.time.UpTo)
		if more.Histograms == nil {
			c.Times = grown(c.Times, to-from)
			if c.Values = grown(c.Values, to-from); c.Unmarked && !more.Unmarked {
				c.appendUnmarked(more.Times[from:to], more.Values[from:to], more.Starts.from(from))
			} else {
				c.appendFloats(more.Times[from:to], more.Values[from:to], more.Starts.from(from))
			}
			s.values += to - from
			if c.Histograms != nil && from < to { // they are markers, or an error
				s.table.AppendMarker(more.Times[from])
			}
			return
		}
		if from == to {
			return
		}
		// The hint of a storage's first histogram knows nothing of the storage before.
		if first := &more.Histograms.Rows[from]; first.Hint != histogram.GaugeType {
			first.Hint = histogram.UnknownCounterReset
		}
		s.table.append(more.Histograms, from, to)
		c.Histograms = &s.table.Table
		s.values = len(c.Values) + s.table.Bytes()/histogramUnit
	})
}

// grown doubles a column that is too short. append would add only a quarter to a long one.
func grown[T any](column []T, more int) []T {
	if len(column)+more <= cap(column) {
		return column
	}
	return slices.Grow(column, max(more, len(column)))
}
