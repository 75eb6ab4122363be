package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
)

const (
	// sweepEvery is how often the trash is checked.
	sweepEvery = 30 * time.Second
	// leastSealedTrash is the space that the logs and blocks of sealed sets may always take.
	leastSealedTrash = 256 << 20
)

// TrashLimits say how long files stay in the trash.
type TrashLimits struct {
	// Keep is how long an entry stays. Default: 24 h.
	Keep time.Duration
	// MinFreeBytes is the free space that the trash must leave. While the file system
	// has less, entries are deleted at once, the oldest first. Default: no entry is
	// deleted early.
	MinFreeBytes int64
}

func (l TrashLimits) withDefaults() TrashLimits {
	if l.Keep <= 0 {
		l.Keep = 24 * time.Hour
	}
	return l
}

// trash is the only place where files of samples are deleted.
type trash struct {
	dir     string
	disk    durable.Disk
	limits  TrashLimits
	now     func() time.Time
	free    func(dir string) (int64, error)
	logger  *slog.Logger
	metrics *metrics
	// sealed returns the replicas that are served from a sound file on this disk, and how many
	// bytes their entries may take.
	sealed func() (replicas map[quorate.ReplicaID]bool, room int64)
}

func openTrash(cfg Config, m *metrics, sealed func() (map[quorate.ReplicaID]bool, int64)) (*trash, error) {
	t := &trash{
		dir: filepath.Join(cfg.DataDir, TrashDir), disk: cfg.Disk, limits: cfg.Trash,
		now: cfg.Now, free: cfg.Free, logger: cfg.Logger, metrics: m, sealed: sealed,
	}
	for _, dir := range []string{t.dir, filepath.Join(cfg.DataDir, SetsDir)} {
		if err := durable.MkdirAll(dir); err != nil {
			return nil, fmt.Errorf("lifecycle: %w", err)
		}
	}
	return t, nil
}

// newEntry creates an empty directory for the files that a replica gives up.
func (t *trash) newEntry(set setID, replica quorate.ReplicaID) (string, error) {
	ms := t.now().UnixMilli()
	for count := 0; ; count++ {
		path := filepath.Join(t.dir, trashName(ms, set, replica, count))
		switch err := os.Mkdir(path, 0o700); {
		case err == nil:
			return path, durable.SyncDir(t.dir)
		case !errors.Is(err, fs.ErrExist):
			return "", err
		}
	}
}

// open opens a block that a replica has given up, if the trash still has it.
func (t *trash) open(replica quorate.ReplicaID, name string) (_ *os.File, found bool) {
	entries, _ := os.ReadDir(t.dir) // without them, nothing is found
	for _, e := range slices.Backward(entries) {
		if entry, ok := parseTrashName(e.Name()); !ok || entry.replica != replica {
			continue
		}
		if f, err := os.Open(filepath.Join(t.dir, e.Name(), trashedSets, name)); err == nil {
			return f, true
		}
	}
	return nil, false
}

// markReplaced allows trim to delete an entry. It leaves those alone that are kept for salvage.
func (t *trash) markReplaced(entry string) error {
	if filepath.Dir(entry) != t.dir {
		return nil
	}
	return durable.WriteFile(filepath.Join(entry, replacedFile), nil)
}

// run empties the trash until the context ends.
func (t *trash) run(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		if err := t.sweep(ctx); err != nil && ctx.Err() == nil {
			t.logger.Error("trash cannot be emptied", "dir", t.dir, "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// trashEntry is one directory in the trash.
type trashEntry struct {
	name    string
	made    time.Time
	set     setID
	replica quorate.ReplicaID
}

// sweep deletes the entries that are old enough and, while space is short, the oldest
// of the others.
func (t *trash) sweep(ctx context.Context) error {
	entries, err := t.list()
	if err != nil {
		return err
	}
	for len(entries) > 0 && ctx.Err() == nil {
		reason := "old"
		if t.now().Sub(entries[0].made) < t.limits.Keep {
			free, err := t.free(t.dir)
			if err != nil {
				return fmt.Errorf("free space of %s: %w", t.dir, err)
			}
			if free >= t.limits.MinFreeBytes {
				break
			}
			reason = "space"
		}
		if err := t.remove(ctx, entries[0], reason); err != nil {
			return err
		}
		entries = entries[1:]
	}
	removed, err := t.trim(ctx, entries)
	t.metrics.trashed.Set(float64(len(entries) - removed))
	return err
}

// trim deletes what sealed sets have left behind, except the newest entries that fit into
// their room. A backfill seals years in a day, and its logs take five times their space.
func (t *trash) trim(ctx context.Context, entries []trashEntry) (removed int, err error) {
	if len(entries) == 0 {
		return 0, nil
	}
	sealed, room := t.sealed()
	for _, e := range slices.Backward(entries) {
		if !sealed[e.replica] || ctx.Err() != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(t.dir, e.name, replacedFile)); err != nil {
			continue
		}
		if room >= 0 {
			bytes, err := t.size(e)
			if err != nil {
				return removed, err
			}
			if room -= bytes; room >= 0 {
				continue
			}
		}
		if err := t.remove(ctx, e, "sealed"); err != nil {
			return removed, err
		}
		removed++
	}
	return removed, nil
}

func (t *trash) size(e trashEntry) (bytes int64, err error) {
	err = filepath.WalkDir(filepath.Join(t.dir, e.name), func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			bytes += info.Size()
		}
		return err
	})
	return bytes, err
}

// list returns the entries, the oldest first. Other files in the trash directory are
// never deleted.
func (t *trash) list() (entries []trashEntry, err error) {
	names, err := os.ReadDir(t.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range names {
		if entry, ok := parseTrashName(e.Name()); ok && e.IsDir() {
			entries = append(entries, entry)
		}
	}
	slices.SortFunc(entries, func(a, b trashEntry) int { return a.made.Compare(b.made) })
	return entries, nil
}

func (t *trash) remove(ctx context.Context, e trashEntry, reason string) error {
	disk := t.disk
	if reason == "space" {
		disk = durable.Disk{} // which has freed the space before sweep measures it again
	}
	// After a crash, the rest of the entry keeps its name and is deleted next time.
	if err := disk.RemoveAll(ctx, filepath.Join(t.dir, e.name)); err != nil {
		return err
	}
	t.metrics.removed.WithLabelValues(reason).Inc()
	t.logger.Info("trash removed", "entry", e.name, "made", e.made.UTC(), "reason", reason)
	return nil
}
