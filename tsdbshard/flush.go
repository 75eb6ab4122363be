package tsdbshard

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/block"
)

var errWrongIndex = errors.New("the manifest's index is not that of the frozen state")

// writeBufferBytes is the size of the buffer through which a block is written.
const writeBufferBytes = 256 << 10

// frozenState is the shard's state at a Freeze. It satisfies quorate.Frozen.
type frozenState struct {
	shard      *Shard
	st         *state
	generation uint64
	applied    uint64
	base       manifest // the manifest without files and tombstones
	src        deltaSource
	// compact makes Persist rewrite all files, as the compaction request with this
	// number asked.
	compact bool
	request uint64

	// The results of Persist.
	index  uint64
	merged int        // number of files at the end of the list that the new one replaces
	file   *blockFile // nil if there was nothing to write
}

var _ quorate.Frozen = (*frozenState)(nil)

// Freeze captures the state at the last applied entry. The live memcache moves to the
// end of the list of frozen ones, and an empty one replaces it. Freeze invalidates the
// Frozen of an earlier Freeze; the new one includes its samples.
func (s *Shard) Freeze() (quorate.Frozen, error) {
	if s.broken != nil {
		return nil, fmt.Errorf("freeze shard of set %v: %w", s.cfg.Set, s.broken)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.st
	s.generation++
	st.afterFreeze = 0
	st.freezeLive()
	f := &frozenState{
		shard: s, st: st, generation: s.generation, applied: st.applied,
		base: manifest{bounds: st.bounds, seal: st.seal, next: st.table.next, lastWrite: st.lastWrite},
		src: deltaSource{
			set: s.cfg.Set, lo: st.manifestIndex, frozen: st.frozen, tombstones: st.tombstones,
			firstRef: st.filesNext, catalog: st.table.catalog(),
		},
		compact: s.compactRequested != s.compacted || st.tombstones.tooMany(),
		request: s.compactRequested,
	}
	for _, tn := range st.table.tenants {
		f.src.tenants = append(f.src.tenants, tn.id)
		if tn.info.mint <= tn.info.maxt {
			f.base.tenants = append(f.base.tenants, tenantRange{tenant: tn.id, mint: tn.info.mint, maxt: tn.info.maxt})
		}
	}
	f.src.check = f.checkVoid
	return f, nil
}

// RequestCompaction makes the Persist of the next Freeze rewrite all samples into one
// block, without the deleted ones. The request stands until such a Persist is
// published.
func (s *Shard) RequestCompaction() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.compactRequested++
}

// checkVoid returns ErrVoid if the frozen state must not be persisted any more.
func (f *frozenState) checkVoid() error {
	f.shard.mu.RLock()
	defer f.shard.mu.RUnlock()
	if f.generation != f.shard.generation {
		return ErrVoid
	}
	return nil
}

// begin checks that the frozen state may be persisted under an index, and retains the
// files that the new one will replace. The state must not be void. A manifest with the
// index must cover exactly the entries that the state holds: if it claimed more, they
// would be lost at the next start.
func (f *frozenState) begin(index uint64) error {
	f.shard.mu.RLock()
	defer f.shard.mu.RUnlock()
	if f.generation != f.shard.generation {
		return ErrVoid
	}
	after := f.st.afterFreeze
	if index < f.applied || after != 0 && index >= after {
		return fmt.Errorf("%w: last entry before the freeze is %d, first entry after it is %d (0: none)", errWrongIndex, f.applied, after)
	}
	files := f.st.files
	fresh := !f.src.empty()
	if fresh && index <= f.src.lo {
		return fmt.Errorf("%w: the last manifest has index %d", errWrongIndex, f.src.lo)
	}
	local := afterRemote(files)
	if f.compact = f.compact && len(local) == len(files); f.compact {
		f.src.files = filesToCompact(files, &f.src)
	} else {
		f.src.files = filesToMerge(local, &f.src)
	}
	f.merged = len(f.src.files)
	if f.merged > 0 {
		f.src.lo, f.src.firstRef = f.src.files[0].entry.lo, definedBefore(files[:len(files)-f.merged])
		retainAll(f.src.files)
	}
	return nil
}

func definedBefore(files []*blockFile) (next uint32) {
	for _, f := range files {
		next += f.entry.series
	}
	return next
}

// Persist writes and fsyncs one block and returns the payload of the manifest that
// lists it. The block contains everything that is in no block yet. It also replaces the
// files at the end of the list that are not much larger, to keep the number of files
// small.
func (f *frozenState) Persist(ctx context.Context, index uint64) ([]byte, error) {
	s := f.shard
	s.persisting.Lock()
	defer s.persisting.Unlock()
	payload, err := f.persist(ctx, index)
	if err != nil {
		s.metrics.flushes.WithLabelValues("failed").Inc()
		return nil, fmt.Errorf("persist shard of set %v at index %d: %w", s.cfg.Set, index, err)
	}
	return payload, nil
}

func (f *frozenState) persist(ctx context.Context, index uint64) ([]byte, error) {
	lo, firstRef := f.src.lo, f.src.firstRef
	if err := f.begin(index); err != nil {
		return nil, err
	}
	defer func() {
		releaseAll(f.src.files)
		f.src.files, f.src.lo, f.src.firstRef = nil, lo, firstRef
	}()
	f.drop() // the file of an earlier Persist
	f.index = index
	files := f.st.files
	if !f.src.empty() {
		f.src.hi = index
		if err := f.write(ctx); err != nil {
			return nil, err
		}
		files = append(slices.Clip(files[:len(files)-f.merged]), f.file)
	}
	m := f.base
	slices.SortFunc(m.tenants, func(a, b tenantRange) int { return cmp.Compare(a.tenant, b.tenant) })
	m.tombstones = f.src.tombstones.needed(files, nil)
	for _, b := range files {
		m.files = append(m.files, b.entry)
	}
	return m.encode(f.shard.cfg.format()), nil
}

// write writes the block and opens it.
func (f *frozenState) write(ctx context.Context) error {
	s := f.shard
	started := time.Now()
	unnamed := filepath.Join(s.cfg.Dir, unnamedFileName) // the final name contains the hash
	var summary block.Summary
	err := s.cfg.Disk.Write(unnamed, func(w io.Writer) error {
		buffered := bufio.NewWriterSize(w, writeBufferBytes)
		var err error
		if summary, err = writeDelta(ctx, s.cfg.Workers.Job(), &f.src, buffered); err != nil {
			return err
		}
		if err := buffered.Flush(); err != nil {
			return err
		}
		return f.checkVoid()
	})
	if err != nil {
		return err
	}
	entry := entryOf(f.src.lo, f.src.hi, summary, summary.Hash)
	if err := s.cfg.Disk.Rename(unnamed, filepath.Join(s.cfg.Dir, entry.name())); err != nil {
		return err
	}
	if f.file, err = s.openBlockFile(&entry, f.src.firstRef); err != nil {
		return err
	}
	took := time.Since(started)
	s.metrics.flushSeconds.Observe(took.Seconds())
	s.metrics.flushBytes.Add(float64(entry.bytes))
	s.metrics.mergedFiles.Add(float64(f.merged))
	s.log.Info("block written", "set", s.cfg.Set, "file", entry.name(), "bytes", entry.bytes, "samples", entry.samples,
		"series", entry.rows, "merged_files", f.merged, "compacted", f.compact, "took", took)
	return nil
}

// Published switches readers to the new file. Later views read it instead of the frozen
// memcaches and the files that it replaces. If the frozen state is void, Published does
// nothing: the samples stay in memory, and the next Persist writes them under another
// name.
func (f *frozenState) Published() {
	s := f.shard
	s.mu.Lock()
	if f.generation != s.generation {
		s.mu.Unlock()
		f.drop()
		return
	}
	st := f.st
	st.manifestIndex = f.index
	var old []*blockFile
	if f.file != nil {
		kept := len(st.files) - f.merged
		old = st.files[kept:]
		before := st.fileBytes()
		st.files = append(slices.Clip(st.files[:kept]), f.file)
		// Only deletes have appended to it: a Freeze would have made f void. A part of the same
		// array, even an empty one, would keep the flushed memcaches in memory.
		st.frozen = append([]frozenCache(nil), st.frozen[len(f.src.frozen):]...)
		st.filesNext = f.src.next
		s.metrics.files.Add(float64(1 - f.merged))
		s.retired = append(slices.DeleteFunc(s.retired, (*blockFile).gone), old...)
		s.metrics.fileBytes.Add(float64(st.fileBytes() - before))
		f.file = nil // now owned by the state
	}
	st.tombstones = st.tombstones.needed(st.files, st.frozen)
	s.setTombstones(st.tombstones)
	if f.compact {
		s.compacted = f.request
	}
	s.measureData(st)
	s.metrics.flushes.WithLabelValues("published").Inc()
	s.mu.Unlock()
	for _, b := range old {
		b.retire()
		b.release()
	}
}

// Discard changes nothing: the next Persist writes the frozen samples. A file that this
// Persist wrote stays until the next Open, because the manifest that lists it may turn
// out to be in place after a crash.
func (f *frozenState) Discard() {
	f.drop()
	f.shard.metrics.flushes.WithLabelValues("discarded").Inc()
}

// drop releases the file that Persist wrote.
func (f *frozenState) drop() {
	if f.file != nil {
		f.file.release()
		f.file = nil
	}
}
