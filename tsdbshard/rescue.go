package tsdbshard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// Survey describes a replica's samples without loading them.
type Survey struct {
	// Index is the log index up to which the blocks have the samples.
	Index uint64
	// Newest is the time (ms) of the newest sample, or math.MinInt64 if there is none.
	Newest int64
	// Seal is the index of the seal, or 0 if there is none.
	Seal uint64
	// Damage describes the first block that is missing or damaged, or is nil.
	Damage error

	manifest *manifest
	// guessed means that the manifest is lost and was derived from the blocks.
	guessed bool
	damaged map[string]bool // by the names of blocks
	from    Config
	decoder wire.Decoder
	batch   wire.Batch
}

// SurveyBlocks compares the blocks of a manifest's payload with their hashes. If the
// payload is nil because the manifest is lost, it uses the blocks that it finds. Nothing
// is changed. Errors are of the context or the disk, or about the payload.
func SurveyBlocks(ctx context.Context, cfg Config, payload []byte, index uint64) (s *Survey, err error) {
	s = &Survey{Index: index, Newest: math.MinInt64, guessed: payload == nil, damaged: make(map[string]bool), from: cfg}
	if s.guessed {
		s.manifest, err = guessManifest(cfg)
	} else {
		s.manifest, err = decodeManifest(payload)
	}
	if err != nil {
		return nil, fmt.Errorf("survey set %v: %w", cfg.Set, err)
	}
	if s.manifest.seal != nil {
		s.Seal = s.manifest.seal.Index
	}
	for _, e := range s.manifest.files {
		if s.Index = max(s.Index, e.hi); e.mint <= e.maxt {
			s.Newest = max(s.Newest, e.maxt)
		}
		if s.guessed { // its hash is unknown
			s.damaged[e.name()] = true
			continue
		}
		err := Scrub(ctx, cfg, e.info(), nil)
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if s.damaged[e.name()] = err != nil; s.Damage == nil {
			s.Damage = err
		}
	}
	return s, nil
}

// Add extends the survey by a log entry after the blocks. Samples that Apply would refuse
// count too.
func (s *Survey) Add(e quorate.LogEntry) error {
	entry, err := s.decoder.Decode(e.Data)
	if err != nil {
		return err
	}
	if entry.Kind == wire.KindSeal && s.Seal == 0 {
		s.Seal = e.Index
	}
	if entry.Kind != wire.KindWrite {
		return nil
	}
	for _, command := range entry.Commands {
		if err := s.batch.Decode(command); err != nil {
			return err
		}
		for _, times := range [][]int64{s.batch.Timestamps, s.batch.HistogramTimestamps} {
			for _, t := range times {
				s.Newest = max(s.Newest, t)
			}
		}
	}
	return nil
}

// Rescue makes the first state of a refounded set from what is left of a replica
// (PROTOCOL 36). It only reads that replica's files.
//
// Refs follow from the order of definitions. After a definition may have been lost, the
// refs of later ones are unknown, and their rows might land in other series. From then on,
// rows with refs are kept only if their batch's check value proves them or, in a batch
// without one, if the refs are from before. Rows with labels are always kept.
type Rescue struct {
	shard *Shard
	refs  refMap
	// doubt is true when refs from refs.end on are unknown.
	doubt bool
	// guessed is true if the bounds version is only known from the batches.
	guessed bool
	decoder wire.Decoder
	batch   wire.Batch
}

// NewRescue fills an empty directory with the readable parts of the surveyed blocks, and
// loads them. times are the set's bounds, in case its manifest is lost. The caller closes
// the rescue.
func NewRescue(ctx context.Context, s *Survey, to Config, times quorate.TimeRange) (*Rescue, error) {
	shard, err := New(to)
	if err != nil {
		return nil, err
	}
	if err := to.Disk.MkdirAll(to.Dir); err != nil {
		return nil, err
	}
	c := blockCopier{survey: s, to: to}
	m, err := c.copyAll(ctx)
	if err != nil {
		return nil, fmt.Errorf("copy the blocks of set %v: %w", to.Set, err)
	}
	if s.guessed {
		m.bounds = quorate.Bounds{Range: times, State: quorate.SetOpen}
	}
	if err := shard.Open(ctx, m.encode(to.format()), s.Index); err != nil {
		return nil, err
	}
	return &Rescue{shard: shard, refs: c.refs, doubt: len(c.refs.lost) > 0, guessed: s.guessed}, nil
}

// Apply applies the next readable log entry. gap means that entries before it are missing.
func (r *Rescue) Apply(e quorate.LogEntry, gap bool) error {
	st := r.shard.st
	if gap && !r.doubt {
		r.doubt, r.refs.end = true, st.table.next
	}
	entry, err := r.decoder.Decode(e.Data)
	if err != nil {
		return err
	}
	if entry.Kind == wire.KindWrite && r.guessed && !r.doubt {
		if err := r.guessVersion(entry.Commands); err != nil {
			return err
		}
	}
	if entry.Kind != wire.KindWrite || !r.doubt {
		_, err := r.shard.ApplyBatch([]quorate.LogEntry{e})
		return err
	}
	commands := make([][]byte, len(entry.Commands))
	for k, command := range entry.Commands {
		if err := r.batch.Decode(command); err != nil {
			return err
		}
		known := r.refs
		if r.batch.Checked {
			if known.end = 0; r.proves(&r.batch) {
				known.end = math.MaxUint32
			}
		}
		commands[k] = known.translate(&r.batch, st.bounds.Version).Append(nil)
	}
	_, err = r.shard.applyWrites(e.Index, commands)
	return err
}

// proves reports whether a batch's check value shows that all its refs are translated to the
// series that the writer meant. If not, none of them is trusted: the log also has batches
// that Apply rejected for their wrong refs.
func (r *Rescue) proves(b *wire.Batch) bool {
	all := refMap{end: math.MaxUint32, lost: r.refs.lost}
	series := r.shard.st.table.catalog()
	var check wire.RefCheck
	var canonical []byte
	for _, rows := range [...][]wire.RowSeries{b.Series, b.HistogramSeries, b.ExemplarSeries} {
		for _, row := range rows {
			if _, defined := row.Definition(); defined {
				continue
			}
			ref, kept := all.of(uint32(row.Ref()))
			if !kept || ref >= series.next {
				return false
			}
			canonical = series.appendCanonical(canonical[:0], ref)
			check += wire.RefCheckOf(row.Ref(), wire.ShardHash(b.Tenant, canonical))
		}
	}
	return check == b.Check
}

// guessVersion takes the bounds version from the first batch. If another batch differs,
// it is unknown which of them Apply refused, and so which refs the log has defined.
func (r *Rescue) guessVersion(commands [][]byte) error {
	bounds := &r.shard.st.bounds
	for _, command := range commands {
		if err := r.batch.Decode(command); err != nil {
			return err
		}
		if bounds.Version == 0 {
			bounds.Version = r.batch.Version
		}
		r.doubt = r.doubt || r.batch.Version != bounds.Version
	}
	return nil
}

// Finish writes the samples to a block, and returns the payload of a manifest at an index
// beyond all entries. The set is open in it, with the given bounds, even if its log had a
// seal.
func (r *Rescue) Finish(ctx context.Context, bounds quorate.Bounds, index uint64) ([]byte, error) {
	r.shard.st.bounds, r.shard.st.seal = bounds, nil
	frozen, err := r.shard.Freeze()
	if err != nil {
		return nil, err
	}
	payload, err := frozen.Persist(ctx, index)
	if err != nil {
		frozen.Discard()
		return nil, err
	}
	frozen.Published()
	return payload, nil
}

// Close releases memory and files.
func (r *Rescue) Close() error { return r.shard.Close() }

// refMap translates the refs of a replica to those of its rescued copy, which lacks some
// series.
type refMap struct {
	// end is the first ref that is not known. lost are those before it without a series.
	end  uint32
	lost refRuns
}

// of returns a series' new ref, and whether it has one. For a lost series, it returns the
// ref of the next one that is not.
func (m *refMap) of(ref uint32) (_ uint32, kept bool) {
	to, kept := ref, ref < m.end
	for _, run := range m.lost {
		if ref < run.first {
			break
		}
		to, kept = to-(min(ref, run.end)-run.first), kept && ref >= run.end
	}
	return to, kept
}

// skipTo notes that the series before a ref are lost, unless they are known already.
func (m *refMap) skipTo(ref uint32) {
	for ; m.end < ref; m.end++ {
		m.lost = m.lost.add(m.end)
	}
}

// translate returns a batch of a bounds version with the rows whose series are known.
func (m *refMap) translate(b *wire.Batch, version quorate.BoundsVersion) *wire.Batch {
	floats, histograms, exemplars := m.rows(b.Series), m.rows(b.HistogramSeries), m.rows(b.ExemplarSeries)
	return &wire.Batch{
		Tenant: b.Tenant, Version: version, Definitions: b.Definitions, Metadata: b.Metadata,

		Series: pick(b.Series, floats), Timestamps: pick(b.Timestamps, floats),
		StartTimestamps: pick(b.StartTimestamps, floats), Values: pick(b.Values, floats),

		HistogramSeries: pick(b.HistogramSeries, histograms), HistogramTimestamps: pick(b.HistogramTimestamps, histograms),
		HistogramStartTimestamps: pick(b.HistogramStartTimestamps, histograms), Histograms: pick(b.Histograms, histograms),

		ExemplarSeries: pick(b.ExemplarSeries, exemplars), ExemplarTimestamps: pick(b.ExemplarTimestamps, exemplars),
		ExemplarValues: pick(b.ExemplarValues, exemplars), ExemplarLabels: pick(b.ExemplarLabels, exemplars),
	}
}

// rows translates a column's refs in place, and returns the positions of the rows to keep.
func (m *refMap) rows(series []wire.RowSeries) (kept []int) {
	for i, row := range series {
		if _, defined := row.Definition(); !defined {
			ref, known := m.of(uint32(row.Ref()))
			if !known {
				continue
			}
			series[i] = wire.ByRef(wire.SeriesRef(ref))
		}
		kept = append(kept, i)
	}
	return kept
}

// pick returns some elements of a column. An absent column stays absent.
func pick[T any](column []T, positions []int) (picked []T) {
	if len(column) == 0 {
		return nil
	}
	for _, i := range positions {
		picked = append(picked, column[i])
	}
	return picked
}
