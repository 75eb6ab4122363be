package tsdbshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
)

// nobody is the tenant of series whose labels are lost. No real tenant has this ID.
const nobody quorate.TenantID = math.MaxUint64

// Salvage is what can be read of a replica that does not run and may be damaged. It never
// changes a file. Call Load, then Apply for the log after the manifest, then read, then
// Close. It belongs to one goroutine.
//
// It needs the memory that the replica needed when it ran: that of the series' labels and
// of the samples that were not flushed.
//
// Apply numbers new series in order. So if an entry or a definition is lost, later refs may
// mean other series here than they did in the replica. From then on, a batch is applied only
// if all its refs are older than the loss (PROTOCOL 37).
type Salvage struct {
	shard *Shard
	lost  func(error)
	// certain is the first ref whose series is not certain.
	certain uint32
	// leftOut is the number of samples in the batches that were left out for that.
	leftOut int
	span    TimeSpan
	batch   wire.Batch
	view    *View // nil before the first read
}

// allCertain is Salvage.certain while nothing is lost.
const allCertain = math.MaxUint32

// NewSalvage returns an empty Salvage of the blocks in cfg.Dir. It tells lost what it cannot
// read, and goes on.
func NewSalvage(cfg Config, lost func(error)) (*Salvage, error) {
	shard, err := New(cfg)
	if err != nil {
		return nil, err
	}
	return &Salvage{shard: shard, lost: lost, certain: allCertain, span: NoTime()}, nil
}

// Load loads the blocks that a manifest's payload lists, and returns the index after which
// the log continues them. Without a payload that can be read, it loads the blocks that are
// in the directory. The error is the context's.
func (s *Salvage) Load(ctx context.Context, payload []byte, index uint64) (after uint64, err error) {
	m, err := decodeManifest(payload)
	guessed := err != nil
	if guessed {
		if payload != nil {
			s.lost(err)
		}
		m, index = s.guessManifest()
	}
	st := &state{
		bounds: m.bounds, seal: m.seal, applied: index, loadedIndex: index, manifestIndex: index,
		changes: newChanges(m.bounds.Range), refusals: refusals{after: index}, table: newTable(), live: &memcache{}, tombstones: m.tombstones,
	}
	s.shard.st, s.shard.broken = st, nil
	for i := range m.files {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		s.loadFile(&m.files[i])
	}
	if err := s.skipTo(m.next); err != nil {
		s.lost(err)
	}
	// Without the manifest, it is not known which batches the bounds have refused.
	if guessed && len(m.files) > 0 || st.table.byID[nobody] != nil {
		s.doubt()
	}
	return index, nil
}

// guessManifest makes a manifest of the blocks in the directory. Of blocks that overlap,
// the largest is the merge of the others.
func (s *Salvage) guessManifest() (m *manifest, index uint64) {
	cfg := &s.shard.cfg
	entries, err := cfg.Disk.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.lost(err)
	}
	var found []fileEntry
	for _, e := range entries {
		if entry, ok := entryNamed(e.Name()); ok {
			found = append(found, entry)
		}
	}
	slices.SortFunc(found, func(a, b fileEntry) int { return cmp.Or(cmp.Compare(a.lo, b.lo), cmp.Compare(b.hi, a.hi)) })
	always := quorate.TimeRange{End: math.MaxInt64 / 2}
	m, index = &manifest{bounds: quorate.Bounds{Version: 1, Range: always, State: quorate.SetOpen}}, 1
	for _, e := range found {
		if e.lo >= index || len(m.files) == 0 {
			m.files, index = append(m.files, e), e.hi
		}
	}
	return m, index
}

// entryNamed returns the part of a delta block's entry that its name has.
func entryNamed(name string) (e fileEntry, ok bool) {
	var hash []byte
	if _, err := fmt.Sscanf(name, "%d-%d-%x", &e.lo, &e.hi, &hash); err != nil {
		return e, false
	}
	copy(e.sha256[:], hash)
	return e, e.name() == name
}

// loadFile adds a block with its definitions and metadata. It leaves out the newest samples:
// they only let Apply refuse what a read drops as well.
func (s *Salvage) loadFile(e *fileEntry) {
	st := s.shard.st
	f, err := s.openFile(e)
	if err != nil {
		s.lost(fmt.Errorf("all samples of log entries %d to %d, and the series that began there: %w", e.lo+1, e.hi, err))
		return
	}
	st.files = append(st.files, f)
	s.span = s.span.Join(TimeSpan{Min: f.entry.mint, Max: f.entry.maxt})
	f.delta.SalvageDefinitions(func(ref uint32, id quorate.TenantID, canonical []byte) error {
		if err := errors.Join(wire.CheckLabels(canonical), s.skipTo(ref)); err != nil {
			return err
		}
		return s.define(ref, id, canonical)
	}, func(err error) { s.lost(f.read(err)) })
	err = f.delta.Metadata(func(id quorate.TenantID, m wire.Metadata) error {
		st.setMetadata(st.table.tenant(id), m)
		return nil
	})
	if err != nil {
		s.lost(fmt.Errorf("metadata of metrics: %w", f.read(err)))
	}
}

// openFile opens a block as what it says it is, because the blocks before it may be lost.
func (s *Salvage) openFile(e *fileEntry) (*blockFile, error) {
	cfg := &s.shard.cfg
	path := filepath.Join(cfg.Dir, e.name())
	f, err := cfg.open(path)
	if errors.Is(err, fs.ErrNotExist) && cfg.Remote != nil {
		f, err = cfg.Remote(e.info()), nil
	}
	if err != nil {
		return nil, err
	}
	var id block.Identity
	info, err := f.Stat()
	if err == nil {
		id, err = block.Identify(f, info.Size())
	}
	switch err = errors.Join(err, f.Close()); {
	case err != nil:
		return nil, fmt.Errorf("block %s: %w", path, blockError(err))
	case id.Delta == nil || e.bytes != 0 && e.directory != id.Summary.Directory:
		return nil, fmt.Errorf("block %s: %w: it is another file than its name says", path, ErrDamaged)
	}
	found := entryOf(e.lo, e.hi, id.Summary, e.sha256)
	return s.shard.openBlockFile(&found, id.Delta.FirstRef)
}

// define defines a series, which must get the given ref.
func (s *Salvage) define(ref uint32, id quorate.TenantID, canonical []byte) error {
	t := s.shard.st.table
	if ref != t.next {
		return fmt.Errorf("%w: series %d is defined twice", ErrDamaged, ref)
	}
	tn := t.tenant(id)
	got, isNew, err := t.define(tn, canonical)
	if err != nil {
		return err
	}
	if !isNew {
		return fmt.Errorf("%w: series %d of tenant %v is defined as %d", ErrDamaged, got, id, ref)
	}
	tn.info.series++
	return nil
}

// skipTo gives the refs below next, whose labels are lost, to nobody.
func (s *Salvage) skipTo(next uint32) error {
	for ref := s.shard.st.table.next; ref < next; ref++ {
		if err := s.define(ref, nobody, wire.AppendLabel(nil, "ref", strconv.Itoa(int(ref)))); err != nil {
			return err
		}
	}
	return nil
}

// doubt records that the refs from the next one on are not certain.
func (s *Salvage) doubt() { s.certain = min(s.certain, s.shard.st.table.next) }

// Apply applies an entry of the log. If gap is set, entries before it are missing.
func (s *Salvage) Apply(e quorate.LogEntry, gap bool) {
	if gap {
		s.doubt()
	}
	if err := s.apply(&e); err != nil {
		s.lost(fmt.Errorf("log entry %d: %w", e.Index, err))
		s.doubt()
	}
}

func (s *Salvage) apply(e *quorate.LogEntry) error {
	entry, err := s.shard.decoder.Decode(e.Data)
	if err != nil {
		return err
	}
	if s.certain == allCertain || entry.Kind != wire.KindWrite {
		_, err := s.shard.applyEntry(e)
		return err
	}
	for k := range entry.Commands {
		if err := s.batch.Decode(entry.Commands[k]); err != nil {
			return err
		}
		applied := false
		if s.isCertain(&s.batch) {
			s.shard.st.bounds.Version = s.batch.Version // a change of the bounds may be lost
			results, err := s.shard.applyWrites(e.Index, entry.Commands[k:k+1])
			if err != nil {
				return err
			}
			result, ok := results[0].(*wire.BatchResult)
			applied = ok && result.Status == wire.BatchApplied
		}
		if !applied {
			s.leftOut += len(s.batch.Series) + len(s.batch.HistogramSeries)
		}
	}
	return nil
}

// isCertain reports whether a batch names only series that are certain. It is judged as a
// whole, because only a whole batch can be checked by Apply.
func (s *Salvage) isCertain(b *wire.Batch) bool {
	for _, rows := range [3][]wire.RowSeries{b.Series, b.HistogramSeries, b.ExemplarSeries} {
		for _, row := range rows {
			if _, defined := row.Definition(); !defined && uint32(row.Ref()) >= s.certain {
				return false
			}
		}
	}
	return true
}

// Close releases the memory and the files.
func (s *Salvage) Close() error {
	if s.view != nil {
		s.view.Close()
	}
	return s.shard.Close()
}
