package interchange

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
)

// source has the samples of a block while they are imported.
type source interface {
	// each passes the matching series after the position after that have samples in the
	// closed range [mint, maxt], with their positions. Series with the position 0 cannot be
	// found again, so an interrupted slice starts from its beginning.
	each(ctx context.Context, selectors [][]*labels.Matcher, after uint64, mint, maxt int64, do func(series storage.ChunkSeries, position uint64) error) error
	// count returns the number of series that match.
	count(ctx context.Context, selectors [][]*labels.Matcher) (uint64, error)
	// attempt calls read, which reads a slice, and again after a temporary error.
	attempt(ctx context.Context, read func(context.Context) error) error
	// hasDeltas reports whether the series that each has passed are of a tenant that is known to have deltas.
	hasDeltas() bool
	Close() error
}

// open opens the block's samples.
func (b *blockDir) open(ctx context.Context) (source, error) {
	if b.opener != nil {
		return b.opener(ctx)
	}
	return openBlock(b.dir, b.deltas)
}

// findSources lists what is imported in order of time: the blocks at the paths, and those
// into which OpenMetrics files and the samples of servers are divided. Quorate's own files
// are in the order of their sets.
func (i *importer) findSources(ctx context.Context) ([]blockDir, error) {
	if i.cfg.Archive != nil {
		return i.archivedBlocks(ctx)
	}
	if replicas, err := i.findStored(); err != nil {
		return nil, err
	} else if len(replicas) > 0 {
		return i.storedBlocks(ctx, replicas)
	}
	var dirs []string
	var all []blockDir
	for _, path := range i.cfg.Paths {
		if !isFile(path) {
			dirs = append(dirs, path)
			continue
		}
		blocks, err := textBlocks(ctx, path)
		if err != nil {
			return nil, err
		}
		all = append(all, blocks...)
	}
	blocks, skipped, err := findBlocks(dirs, i.cfg.Logger)
	if err != nil {
		return nil, err
	}
	markDeltas(blocks)
	i.missed = checkSkipped(skipped, blocks, i.cfg.Selection)
	if i.missed != nil && i.cfg.Replace { // it might delete the server's copy of the skipped samples
		return nil, fmt.Errorf("nothing is replaced, because %w", i.missed)
	}
	if i.missed != nil && i.cfg.DryRun {
		i.cfg.Logger.Warn("the import will be incomplete", "err", i.missed)
	}
	all = append(all, blocks...)
	for n := range i.cfg.Servers {
		blocks, err := i.serverBlocks(ctx, &i.cfg.Servers[n])
		if err != nil {
			return nil, err
		}
		all = append(all, blocks...)
	}
	slices.SortFunc(all, func(a, b blockDir) int {
		return cmp.Or(cmp.Compare(a.meta.MinTime, b.meta.MinTime), a.meta.ULID.Compare(b.meta.ULID))
	})
	return all, nil
}

// madeBlock returns a block that exists only for this import. Its ID is that of the same
// range of the same content in every run, by which an interrupted import is resumed.
func madeBlock(from, content string, mint, end int64, opener func(context.Context) (source, error)) blockDir {
	b := blockDir{dir: from, opener: opener}
	b.meta.MinTime, b.meta.MaxTime = mint, end
	hash := sha256.Sum256(fmt.Appendf(nil, "%s\n%d\n%d", content, mint, end))
	copy(b.meta.ULID[:], hash[:])
	if err := b.meta.ULID.SetTime(uint64(max(mint, 0))); err != nil { // past the year 10889
		b.meta.ULID = ulid.ULID(hash[:16])
	}
	return b
}

// matchesAny reports whether a series matches one of the selectors.
func matchesAny(series labels.Labels, selectors [][]*labels.Matcher) bool {
	return slices.ContainsFunc(selectors, func(matchers []*labels.Matcher) bool {
		return labels.Selector(matchers).Matches(series)
	})
}

// IsServer reports whether a source of an import is the URL of a server, not a path.
func IsServer(text string) bool {
	scheme, _, found := strings.Cut(strings.ToLower(text), "://")
	return found && (scheme == "http" || scheme == "https")
}
