package interchange

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/oklog/ulid/v2"
)

// Why a block in a directory of blocks is skipped, and what its owner can do about it.
const (
	skipIncomplete  = "it has no meta.json: copy it again, or move it away"
	skipDownsampled = "it is downsampled, and has aggregates instead of samples: add its raw blocks, or leave its time out with --from"
	skipMarked      = "it is marked for deletion: give its own path to import it, or leave its time out with --from"
)

// origins returns the blocks from which a block was compacted, or else the block itself.
func (b *blockDir) origins() []ulid.ULID {
	if len(b.meta.Compaction.Sources) == 0 {
		return []ulid.ULID{b.meta.ULID}
	}
	return b.meta.Compaction.Sources
}

// hasChunks reports whether a block may hold samples.
func (b *blockDir) hasChunks() bool {
	if _, err := os.Stat(b.dir); err != nil {
		return true // such as a link to a disk that is not mounted
	}
	files, err := os.ReadDir(filepath.Join(b.dir, "chunks"))
	return len(files) > 0 || err != nil && !errors.Is(err, os.ErrNotExist)
}

// checkSkipped returns an error that lists the skipped blocks with samples in the selected time
// that no imported block has.
func checkSkipped(skipped, imported []blockDir, selection Selection) error {
	shards := map[ulid.ULID]shardSet{} // of each origin
	for _, b := range imported {
		for _, id := range b.origins() {
			if shards[id] == nil {
				shards[id] = shardSet{}
			}
			shards[id][b.thanos.shard()] = true
		}
	}
	var missed []error
	for _, b := range skipped {
		mint, maxt := selection.clip(b.meta.MinTime, b.meta.MaxTime-1)
		switch {
		case !slices.ContainsFunc(b.origins(), func(id ulid.ULID) bool { return !shards[id].covers(b.thanos.shard()) }):
		case b.skipped == skipIncomplete:
			if b.hasChunks() {
				missed = append(missed, fmt.Errorf("%s: %s", b.dir, b.skipped))
			}
		case mint <= maxt:
			missed = append(missed, fmt.Errorf("%s (%s to %s): %s", b.dir, formatTime(b.meta.MinTime), formatTime(b.meta.MaxTime), b.skipped))
		}
	}
	if len(missed) == 0 {
		return nil
	}
	return fmt.Errorf("these skipped blocks hold samples that may be in no imported block:\n%w", errors.Join(missed...))
}

// shardSet has the imported shards of one original block.
type shardSet map[shard]bool

// covers reports whether the set has a shard itself, or all shards of some split.
func (s shardSet) covers(wanted shard) bool {
	found := map[int]int{}
	for have := range s {
		if found[have.of]++; have == wanted || found[have.of] == have.of {
			return true
		}
	}
	return false
}
