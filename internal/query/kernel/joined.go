package kernel

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/query/workers"
)

// Source is the series of a storage in some time.
type Source struct {
	*Evaluation
	time Slice
	// identities are the hashes of all labels of each series, until they are joined.
	identities []Hash
}

// The memory of a series in a source, and of a joined one, with room to grow.
const partBytes, joinedBytes = 32, 64

// Source identifies the evaluation's series. Only their samples in a slice will count. It reads the
// labels of a series once: the storage's memo keeps their hash.
func (e *Evaluation) Source(w *workers.Pool, time Slice, room Room) (*Source, error) {
	if err := room.Reserve(partBytes * len(e.Series)); err != nil {
		return nil, err
	}
	var cache *seriesCache[Hash]
	if e.usesMemo() {
		mayFill, endFill := w.CacheFill()
		defer endFill()
		cache = newSeriesCache[Hash](e, "links", e.memoPattern(nil, true), mayFill)
		defer cache.save()
	}
	s := &Source{Evaluation: e, time: time, identities: make([]Hash, len(e.Series))}
	var scanner Scanner
	var identity []byte
	var err error
	cached := cache.cursor()
	for i, series := range e.Series {
		if known := cached.get(series); known != nil {
			s.identities[i] = *known
			continue
		}
		if scanner == nil {
			if scanner, err = e.Scanner(); err != nil {
				return nil, err
			}
		}
		if identity, err = scanner.AppendLabels(identity[:0], series); err != nil {
			return nil, err
		}
		if s.identities[i] = hashOfBytes(identity); cached.accepts() {
			cached.add(series, s.identities[i], 0)
		}
	}
	return s, nil
}

// joined presents several storages as one, in which a series has its samples from all of them.
type joined struct {
	sources []*Source
	// parts has those of each series in order of time, and ends their ends. The storage of a part is its source.
	parts []member
	ends  []uint32
}

func (j *joined) partsOf(series uint32) []member { return j.parts[j.ends[series]:j.ends[series+1]] }

// RunJoined is Run over the series of n sources, each series with its samples from all of them. It holds
// the samples of only a few series for each worker. Sources must come in order of time, and be of the
// same plan but for its matchers. Those of the same time must have different series.
func RunJoined(ctx context.Context, w *workers.Pool, plan *Plan, room Room, n int, source func(ctx context.Context, i int, room Room) (*Source, error)) (*Result, error) {
	room, settle := room.Lend()
	sources, err := workers.Collect(ctx, n, func(ctx context.Context, i int) (*Source, error) { return source(ctx, i, room) })
	if err != nil {
		return nil, err
	}
	j := &joined{sources: sources}
	if err := j.link(room); err != nil {
		return nil, err
	}
	result, err := Run(ctx, w, plan, room, j.evaluation(plan, room))
	if err != nil {
		return nil, err
	}
	return result, settle(result.Bytes())
}

func (j *joined) evaluation(plan *Plan, room Room) *Evaluation {
	n := len(j.ends) - 1
	e := &Evaluation{Plan: plan, Series: make([]uint32, n), sources: j.sources, days: len(j.parts) / max(n, 1)}
	for i := range e.Series {
		e.Series[i] = uint32(i)
	}
	e.Scanner = func() (Scanner, error) { return newJoinedScanner(j, plan, room), nil }
	e.Variants = func() (Namer, error) { return &joinedVariants{joined: j, namers: make([]Namer, len(j.sources))}, nil }
	return e
}

// link numbers the series in the order of their appearance, and sorts the parts by counting.
func (j *joined) link(room Room) error {
	parts, widest, width := 0, 0, 0
	for i, s := range j.sources {
		if i > 0 && s.time != j.sources[i-1].time {
			width = 0
		}
		parts, width = parts+len(s.Series), width+len(s.Series)
		widest = max(widest, width)
	}
	series, numbers := NewNumbering(min(parts, widest+widest/2)), make([]uint32, 0, parts)
	for _, s := range j.sources {
		before := series.Len()
		for _, h := range s.identities {
			n, _ := series.Add(h)
			numbers = append(numbers, uint32(n))
		}
		s.identities = nil
		if err := room.Reserve(joinedBytes * (series.Len() - before)); err != nil {
			return err
		}
	}
	starts := make([]uint32, series.Len()+2) // from position 1 on; as parts are placed, they become the ends
	for _, n := range numbers {
		starts[n+2]++
	}
	for i := 1; i < len(starts); i++ {
		starts[i] += starts[i-1]
	}
	j.parts, j.ends = make([]member, parts), starts[:series.Len()+1]
	for source, s := range j.sources {
		for i, ref := range s.Series {
			next := &starts[numbers[i]+1]
			j.parts[*next] = member{uint32(source), ref}
			*next++
		}
		numbers = numbers[len(s.Series):]
	}
	return nil
}

// joinedVariants is the Namer of VariantLabels. It asks the source of a series' first part.
type joinedVariants struct {
	*joined
	namers []Namer // by source; nil until it is needed
}

func (v *joinedVariants) namerOf(part member) (_ Namer, err error) {
	if v.namers[part.storage] == nil {
		v.namers[part.storage], err = v.sources[part.storage].Variants()
	}
	return v.namers[part.storage], err
}

// AppendKey implements Namer. Each source has its own numbers, so equal labels may have several keys.
func (v *joinedVariants) AppendKey(key []byte, series uint32) ([]byte, error) {
	part := v.partsOf(series)[0]
	namer, err := v.namerOf(part)
	if err != nil {
		return nil, err
	}
	longer, err := namer.AppendKey(key, part.series)
	if len(longer) > len(key) {
		longer = binary.LittleEndian.AppendUint32(longer, part.storage)
	}
	return longer, err
}

// Labels implements Namer.
func (v *joinedVariants) Labels(series uint32) (labels.Labels, error) {
	part := v.partsOf(series)[0]
	namer, err := v.namerOf(part)
	if err != nil {
		return labels.EmptyLabels(), err
	}
	return namer.Labels(part.series)
}

// grown doubles a column that is too short. append would add only a quarter to a long one.
func grown[T any](column []T, more int) []T {
	if len(column)+more <= cap(column) {
		return column
	}
	return slices.Grow(column, max(more, len(column)))
}
