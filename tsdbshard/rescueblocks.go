package tsdbshard

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// blockCopier copies the blocks of a survey to another directory. It links whole blocks.
// It writes the readable pages of damaged ones to new blocks. If definitions are lost,
// later series get lower refs, so all later blocks are written again too.
type blockCopier struct {
	survey  *Survey
	to      Config
	refs    refMap
	tenants map[quorate.TenantID]bool // that have series
}

// copyAll returns the manifest of the copies.
func (c *blockCopier) copyAll(ctx context.Context) (*manifest, error) {
	old := c.survey.manifest
	m := &manifest{bounds: old.bounds, seal: old.seal, lastWrite: old.lastWrite}
	c.tenants = make(map[quorate.TenantID]bool)
	for _, e := range old.files {
		first := c.refs.end
		copied, err := c.copyBlock(ctx, e)
		if err != nil {
			return nil, fmt.Errorf("block %s: %w", e.name(), err)
		}
		c.refs.skipTo(first + e.series)
		if copied != nil {
			m.files, m.next = append(m.files, *copied), m.next+copied.series
		}
	}
	m.tenants = slices.DeleteFunc(slices.Clone(old.tenants), func(r tenantRange) bool { return !c.tenants[r.tenant] })
	if c.survey.guessed {
		m.tenants = c.guessRanges(m.files)
	}
	if len(m.files) > 0 {
		m.tombstones = c.tombstones(old.tombstones.after(m.files[0].hi))
	}
	return m, c.to.Disk.SyncDir(c.to.Dir)
}

// copyBlock returns the entry of a block's copy, or nil if nothing of it can be read.
func (c *blockCopier) copyBlock(ctx context.Context, e fileEntry) (_ *fileEntry, err error) {
	from := &c.survey.from
	delta, err := openDelta(from, &e, c.refs.end)
	if errors.Is(err, block.ErrDamaged) || errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // the survey has reported the damage
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, delta.Release()) }()
	whole := !c.survey.damaged[e.name()] && len(c.refs.lost) == 0
	if whole && os.Link(filepath.Join(from.Dir, e.name()), filepath.Join(c.to.Dir, e.name())) == nil {
		return &e, c.define(delta, func(quorate.TenantID, []byte) error { return nil })
	}
	firstRef, _ := c.refs.of(c.refs.end)
	unnamed := filepath.Join(c.to.Dir, unnamedFileName)
	var summary block.Summary
	err = c.to.Disk.Write(unnamed, func(file io.Writer) (err error) {
		buffered := bufio.NewWriterSize(file, writeBufferBytes)
		w := block.NewDeltaWriter(buffered, block.DeltaHeader{Set: c.to.Set, Lo: e.lo, Hi: e.hi, FirstRef: firstRef})
		if err := c.rewrite(ctx, delta, w); err != nil {
			return err
		}
		if summary, err = w.Finish(); err != nil {
			return err
		}
		return buffered.Flush()
	})
	if err != nil {
		return nil, err
	}
	copied := entryOf(e.lo, e.hi, summary, summary.Hash)
	return &copied, c.to.Disk.Rename(unnamed, filepath.Join(c.to.Dir, copied.name()))
}

// openDelta opens a block that need not match its entry.
func openDelta(cfg *Config, e *fileEntry, firstRef uint32) (*block.Delta, error) {
	f, err := cfg.open(filepath.Join(cfg.Dir, e.name()))
	if err != nil {
		return nil, err
	}
	header := block.DeltaHeader{Set: cfg.Set, Lo: e.lo, Hi: e.hi, FirstRef: firstRef}
	delta, err := block.OpenDelta(f, header, block.WithCache(block.NewCache(ownCacheBytes)))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return delta, nil
}

// define notes the series of a block whose definitions can be read, and passes them on.
func (c *blockCopier) define(delta *block.Delta, keep func(quorate.TenantID, []byte) error) error {
	return delta.ReadableDefinitions(func(ref uint32, tenant quorate.TenantID, canonical []byte) error {
		c.refs.skipTo(ref)
		c.refs.end, c.tenants[tenant] = ref+1, true
		return keep(tenant, canonical)
	})
}

// unlessDamage drops an error about damage, after which a rescue goes on.
func unlessDamage(err error) error {
	if errors.Is(err, block.ErrDamaged) {
		return nil
	}
	return err
}

// rewrite writes what can be read of a block.
func (c *blockCopier) rewrite(ctx context.Context, delta *block.Delta, w *block.DeltaWriter) error {
	if err := c.define(delta, w.Define); err != nil {
		return err
	}
	if err := c.rewriteRows(ctx, delta, w); err != nil {
		return err
	}
	err := delta.ExemplarRefs(func(old uint32) error {
		ref, kept := c.refs.of(old)
		if !kept {
			return nil
		}
		list, err := delta.AppendExemplars(nil, old)
		if err != nil {
			return unlessDamage(err)
		}
		return w.Exemplars(ref, list)
	})
	if err := unlessDamage(err); err != nil {
		return err
	}
	return unlessDamage(delta.Metadata(func(tenant quorate.TenantID, m wire.Metadata) error { return w.Metadata(tenant, m) }))
}

func (c *blockCopier) rewriteRows(ctx context.Context, delta *block.Delta, w *block.DeltaWriter) error {
	newest := make(map[uint32]block.Newest)
	err := delta.Newest(func(ref uint32, n block.Newest) error {
		newest[ref] = n
		return nil
	})
	if err := unlessDamage(err); err != nil {
		return err
	}
	var chunks []chunk.Chunk
	for old := range c.refs.end {
		if err := ctx.Err(); err != nil {
			return err
		}
		ref, kept := c.refs.of(old)
		if !kept {
			continue
		}
		if chunks, err = delta.AppendShared(chunks[:0], old, math.MinInt64, math.MaxInt64); unlessDamage(err) != nil {
			return err
		}
		if err != nil {
			delete(newest, old) // it may be lost, and must not count as a duplicate if it is sent again
		}
		if len(chunks) == 0 && newest[old].Kind == 0 {
			continue
		}
		if err := w.Row(ref, newest[old], chunks); err != nil {
			return err
		}
	}
	return nil
}

// tombstones translates tombstones to the new refs.
func (c *blockCopier) tombstones(old tombstoneList) (list tombstoneList) {
	for _, t := range old {
		var series refRuns
		for _, run := range t.series {
			for old := run.first; old < run.end; old++ {
				if ref, kept := c.refs.of(old); kept {
					series = series.add(ref)
				}
			}
		}
		if len(series) > 0 {
			list = append(list, &tombstone{index: t.index, mint: t.mint, maxt: t.maxt, series: series})
		}
	}
	return list
}

// guessRanges gives each tenant the time range of all samples.
func (c *blockCopier) guessRanges(files []fileEntry) (ranges []tenantRange) {
	mint, maxt := int64(math.MaxInt64), int64(math.MinInt64)
	for _, e := range files {
		if e.mint <= e.maxt {
			mint, maxt = min(mint, e.mint), max(maxt, e.maxt)
		}
	}
	if mint > maxt {
		return nil
	}
	for tenant := range c.tenants {
		ranges = append(ranges, tenantRange{tenant: tenant, mint: mint, maxt: maxt})
	}
	slices.SortFunc(ranges, func(a, b tenantRange) int { return cmp.Compare(a.tenant, b.tenant) })
	return ranges
}

// guessManifest lists the blocks in a directory whose manifest is lost. Of blocks that
// overlap, it takes the merged one. Their entries have only as much of the hash as their
// names do. Tombstones are lost with the manifest.
func guessManifest(cfg Config) (*manifest, error) {
	entries, err := cfg.Disk.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var found []fileEntry
	for _, d := range entries {
		var e fileEntry
		var hash string
		if n, _ := fmt.Sscanf(d.Name(), "%d-%d-%16s", &e.lo, &e.hi, &hash); n == 3 && isDeltaFileName(d.Name()) {
			_, _ = hex.Decode(e.sha256[:], []byte(hash)) // isDeltaFileName has checked it
			found = append(found, e)
		}
	}
	slices.SortFunc(found, func(a, b fileEntry) int { return cmp.Or(cmp.Compare(a.lo, b.lo), cmp.Compare(b.hi, a.hi)) })
	m := new(manifest)
	for _, e := range found {
		if n := len(m.files); n > 0 && e.lo < m.files[n-1].hi {
			continue
		}
		delta, err := openDelta(&cfg, &e, m.next)
		if errors.Is(err, block.ErrDamaged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		summary := delta.Summary()
		m.files, m.next = append(m.files, entryOf(e.lo, e.hi, summary, e.sha256)), m.next+summary.Series
		if err := delta.Release(); err != nil {
			return nil, err
		}
	}
	return m, nil
}
