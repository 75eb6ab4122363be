package interchange

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/quorate/quorate"
)

const (
	metaFile = "meta.json"
	// knownMetaVersion is the version of meta.json that the tsdb library reads.
	knownMetaVersion = 1
)

// blockDir is a Prometheus TSDB block on disk.
type blockDir struct {
	dir  string
	meta tsdb.BlockMeta
	// thanos is empty for a block written by Prometheus.
	thanos thanosMeta
	// external are the labels added to the block's series during import.
	external labels.Labels
	// skipped says why the block is not imported, or is empty.
	skipped string
	// deltas means that the block lies in the export of a tenant with deltas.
	deltas bool
	// opener opens the samples if they are not in a directory.
	opener func(context.Context) (source, error)
	// stored is set for Quorate's own files, and version tells their contents apart.
	stored  *storedBlock
	version string
}

func (b *blockDir) id() string { return b.meta.ULID.String() }

// findBlocks lists the blocks at the paths in order of time. A path is a block or a
// data directory with blocks. Blocks that were compacted into others are left out, and
// so are duplicates. Those that are skipped for another reason are returned apart.
func findBlocks(paths []string, logger *slog.Logger) (blocks, skipped []blockDir, _ error) {
	found := map[ulid.ULID]blockDir{}
	for _, path := range paths {
		here, err := blocksAt(path, logger)
		if err != nil {
			return nil, nil, err
		}
		for _, b := range here {
			if b.skipped == "" {
				found[b.meta.ULID] = b
			} else {
				skipped = append(skipped, b)
			}
		}
	}
	superseded := supersededBlocks(found)
	for id, b := range found {
		if into, old := superseded[id]; old {
			logger.Info("block skipped: it was compacted into another", "block", b.dir, "into", into)
			continue
		}
		blocks = append(blocks, b)
	}
	slices.SortFunc(blocks, func(a, b blockDir) int {
		return cmp.Or(cmp.Compare(a.meta.MinTime, b.meta.MinTime), a.meta.ULID.Compare(b.meta.ULID))
	})
	return blocks, skipped, nil
}

// supersededBlocks returns the blocks that were compacted into others, each with the
// directory of such another block. A block lists its direct parents and all their
// sources, because an object store may still have old blocks after the next generation
// is deleted. A compactor's shard has only a part of the series, and the other shards
// may be missing, so it never supersedes a whole block.
func supersededBlocks(found map[ulid.ULID]blockDir) map[ulid.ULID]string {
	superseded := map[ulid.ULID]string{}
	bySource := map[ulid.ULID][]ulid.ULID{}
	for id, b := range found {
		for _, parent := range b.meta.Compaction.Parents {
			if old, here := found[parent.ULID]; here && parent.ULID != id && old.thanos.sameSeries(&b.thanos) {
				superseded[parent.ULID] = b.dir
			}
		}
		for _, source := range b.meta.Compaction.Sources {
			bySource[source] = append(bySource[source], id)
		}
	}
	for id, b := range found {
		sources := b.meta.Compaction.Sources
		if len(sources) == 0 {
			continue
		}
		for _, other := range bySource[sources[0]] {
			into := found[other]
			if len(into.meta.Compaction.Sources) > len(sources) && !slices.ContainsFunc(sources, func(source ulid.ULID) bool {
				return !slices.Contains(bySource[source], other)
			}) && b.thanos.sameSeries(&into.thanos) {
				superseded[id] = into.dir
			}
		}
	}
	return superseded
}

// blocksAt lists the block or blocks at one path, also the skipped ones.
func blocksAt(path string, logger *slog.Logger) ([]blockDir, error) {
	if b, err := readBlock(path); err == nil {
		if every := b.thanos.downsampled(); every > 0 {
			return nil, fmt.Errorf("block %s is downsampled to a resolution of %s and has no samples: import the raw block", path, every)
		}
		return []blockDir{b}, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var blocks []blockDir
	head, usable := false, 0
	for _, e := range entries {
		if e.Name() == "wal" || e.Name() == "chunks_head" {
			head = true
			continue
		}
		id, err := ulid.ParseStrict(e.Name())
		if err != nil || e.Type().IsRegular() {
			continue
		}
		b, err := readBlock(filepath.Join(path, e.Name()))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			logger.Warn("block skipped: it has no meta.json and is incomplete", "block", filepath.Join(path, e.Name()))
			b.dir, b.meta.ULID, b.skipped = filepath.Join(path, e.Name()), id, skipIncomplete
		case err != nil:
			return nil, err
		case b.thanos.downsampled() > 0:
			logger.Info("block skipped: it is downsampled and has aggregates instead of samples", "block", b.dir, "resolution", b.thanos.downsampled())
			b.skipped = skipDownsampled
		case b.isMarked():
			logger.Info("block skipped: it is marked for deletion", "block", b.dir, "mark", deletionMark)
			b.skipped = skipMarked
		default:
			usable++
		}
		blocks = append(blocks, b)
	}
	switch {
	case usable > 0 && head:
		logger.Warn("the head is not imported: it has the samples that are not yet in a block, about the last 2 to 3 hours (a snapshot by Prometheus' admin API has them in a block)", "path", path)
	case head:
		return nil, fmt.Errorf("%s is a TSDB directory without blocks: its samples are in the head (wal, chunks_head), which cannot be imported; import a snapshot by Prometheus' admin API, which has them in a block", path)
	case usable == 0 && len(blocks) > 0:
		return nil, fmt.Errorf("%s has no block that can be imported: all %d are incomplete, downsampled or marked for deletion", path, len(blocks))
	case len(blocks) == 0:
		return nil, fmt.Errorf("%s is neither a TSDB block nor a directory of blocks", path)
	}
	return blocks, nil
}

// readBlock reads the metadata of a block. The error wraps fs.ErrNotExist if the
// directory is not a block.
func readBlock(dir string) (blockDir, error) {
	data, err := os.ReadFile(filepath.Join(dir, metaFile))
	if err != nil {
		return blockDir{}, err
	}
	b := blockDir{dir: dir}
	section := struct{ Thanos *thanosMeta }{&b.thanos}
	if err := errors.Join(json.Unmarshal(data, &b.meta), json.Unmarshal(data, &section)); err != nil {
		return blockDir{}, fmt.Errorf("block %s: %s: %w", dir, metaFile, err)
	}
	if b.meta.Version != knownMetaVersion {
		return blockDir{}, fmt.Errorf("block %s: %s has version %d, only version %d is supported", dir, metaFile, b.meta.Version, knownMetaVersion)
	}
	if b.meta.ULID == (ulid.ULID{}) || b.meta.MinTime > b.meta.MaxTime {
		return blockDir{}, fmt.Errorf("block %s: invalid %s: block %s from %d to %d", dir, metaFile, b.id(), b.meta.MinTime, b.meta.MaxTime)
	}
	return b, nil
}

// isMarked reports whether an object store is about to delete the block.
func (b *blockDir) isMarked() bool {
	_, err := os.Stat(filepath.Join(b.dir, deletionMark))
	return err == nil
}

func formatTime(ms int64) string { return quorate.FormatTime(ms) }

// sliceSpan is the time span of a block that is sent at a time. The server's buckets
// are a day long by default.
const sliceSpan = int64(24 * time.Hour / time.Millisecond)

// sliceStart returns the start of the slice that contains a time.
func sliceStart(t int64) int64 {
	start := t - t%sliceSpan
	if start > t {
		start -= sliceSpan
	}
	return start
}
