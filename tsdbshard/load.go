package tsdbshard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
)

// loadState builds the state that a manifest's payload describes. It reads the files'
// definitions, newest samples and metadata, but no samples.
func (s *Shard) loadState(ctx context.Context, payload []byte, index uint64) (_ *state, err error) {
	m, err := decodeManifest(payload)
	if err != nil {
		return nil, err
	}
	if err := m.checkIndex(index); err != nil {
		return nil, err
	}
	st := &state{
		bounds: m.bounds, seal: m.seal, applied: index, loadedIndex: index, manifestIndex: index,
		lastWrite: m.lastWrite, changes: newChanges(m.bounds.Range), refusals: refusals{after: index}, table: newTable(), live: &memcache{}, tombstones: m.tombstones,
	}
	defer func() {
		if err != nil {
			releaseAll(st.files)
		}
	}()
	before := uint64(0)
	for i := range m.files {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e := &m.files[i]
		f, err := s.openBlockFile(e, st.table.next)
		if err != nil {
			return nil, err
		}
		st.files = append(st.files, f)
		st.table.index.reserve(min(m.next, 4*e.series)) // only the file's own number is confirmed yet
		// A delete before the end of this file clears the newest samples that older
		// files recorded. Those in this file were written after the delete was applied.
		for _, t := range m.tombstones.after(before).until(e.hi) {
			st.table.forget(t.series.below(st.table.next))
		}
		before = e.hi
		if err := st.loadFile(f); err != nil {
			return nil, f.read(err)
		}
	}
	for _, t := range m.tombstones.after(before) {
		st.table.forget(t.series.below(st.table.next))
	}
	if st.table.next != m.next {
		return nil, fmt.Errorf("shard manifest: %w: next ref %d, the files define %d", ErrDamaged, m.next, st.table.next)
	}
	for _, r := range m.tenants {
		tn := st.table.byID[r.tenant]
		if tn == nil {
			return nil, fmt.Errorf("shard manifest: %w: tenant %v has samples but no series", ErrDamaged, r.tenant)
		}
		tn.info.add(r.mint, r.maxt)
	}
	st.filesNext = m.next
	st.noteForgotten() // the files do not record earlier deletes
	return st, nil
}

// loadFile adds the definitions, newest samples and metadata of a file to the state.
func (st *state) loadFile(f *blockFile) error {
	t := st.table
	if err := t.load(f.delta); err != nil {
		return err
	}
	err := f.delta.Newest(func(ref uint32, n block.Newest) error {
		if ref >= t.next {
			return fmt.Errorf("%w: series %d is not defined", ErrDamaged, ref)
		}
		t.setNewest(ref, &newestSample{time: n.Time, bits: n.Bits, start: n.Start, kind: valueKind(n.Kind)})
		return nil
	})
	if err != nil {
		return err
	}
	return f.delta.Metadata(func(id quorate.TenantID, m wire.Metadata) error {
		st.setMetadata(t.tenant(id), m)
		return nil
	})
}

// load adds the series that a block defines. It looks for duplicates in batches: one at a time, the
// wait for the index's memory took a sixth of a start.
func (t *table) load(d *block.Delta) error {
	var tn *tenant
	hashes := make([]uint32, 0, hashesAtOnce)
	err := d.ScanDefinitions(func(ref uint32, id quorate.TenantID, canonical []byte) error {
		if err := wire.CheckLabels(canonical); err != nil {
			return fmt.Errorf("%w: series %d: %w", ErrDamaged, ref, err)
		}
		if ref != t.next {
			return fmt.Errorf("%w: series %d of tenant %v is defined as %d", ErrDamaged, t.next, id, ref)
		}
		if tn == nil || tn.id != id {
			tn = t.tenant(id)
		}
		_, err := t.add(tn, canonical)
		if err != nil {
			return err
		}
		tn.info.series++
		if hashes = append(hashes, t.hash(tn.index, canonical)); len(hashes) == cap(hashes) {
			hashes, err = hashes[:0], t.indexLast(hashes)
		}
		return err
	})
	return errors.Join(err, t.indexLast(hashes))
}

// indexLast adds the hashes of the last series to the index, and checks that these are new.
func (t *table) indexLast(hashes []uint32) error {
	t.index.prefetch(hashes)
	for i, hash := range hashes {
		ref, probe := t.next-uint32(len(hashes)-i), t.index.probe(hash)
		if _, taken := probe.next(); taken {
			c := t.catalog()
			if first, found := t.find(hash, t.tenantOf(ref), c.appendCanonical(nil, ref)); found {
				return fmt.Errorf("%w: series %d is defined again as %d", ErrDamaged, first, ref)
			}
		}
		t.index.insert(hash, ref)
	}
	return nil
}

// below returns the refs of the set that are below next.
func (r refRuns) below(next uint32) refRuns {
	n := len(r)
	for n > 0 && r[n-1].first >= next {
		n--
	}
	if n == 0 || r[n-1].end <= next {
		return r[:n]
	}
	cut := slices.Clone(r[:n])
	cut[n-1].end = next
	return cut
}

// sweep removes the blocks that neither the manifest lists nor anyone reads: those of a
// Persist whose manifest was never published, and merged ones left behind by a crash.
// This follows from a record and not from a guess (PROTOCOL 16), since the manifest
// that was just loaded is the only record of this directory. sweep must not run at any
// other time, such as after a manifest could not be published: that manifest may still
// be in place after a crash.
func (s *Shard) sweep(keep func(name string) bool) ([]string, error) {
	entries, err := s.cfg.Disk.ReadDir(s.cfg.Dir)
	if err != nil {
		return nil, err
	}
	var removed []string
	for _, e := range entries {
		name := e.Name()
		if e.Type()&fs.ModeType != 0 || !isDeltaFileName(name) && !isPassingFileName(name) || keep(name) {
			continue
		}
		if err := s.cfg.Disk.Remove(filepath.Join(s.cfg.Dir, name)); err != nil {
			return removed, err
		}
		removed = append(removed, name)
	}
	if len(removed) == 0 {
		return nil, nil
	}
	return removed, s.cfg.Disk.SyncDir(s.cfg.Dir)
}
