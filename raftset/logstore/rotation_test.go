package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/durable"
)

// steppedFS passes each change of a directory through a function.
type steppedFS struct {
	durable.FS
	step func(what, name string, do func() error) error
}

func newReclaimer(t testing.TB) *durable.Reclaimer {
	r := durable.NewReclaimer(t.Context(), func() bool { return false })
	t.Cleanup(r.Close)
	return r
}

func (s steppedFS) Create(path string) (f durable.File, err error) {
	err = s.step("create", filepath.Base(path), func() error { f, err = s.FS.Create(path); return err })
	return f, err
}

func (s steppedFS) Rename(from, to string) error {
	return s.step("rename", filepath.Base(from), func() error { return s.FS.Rename(from, to) })
}

func (s steppedFS) Remove(path string) error {
	return s.step("remove", filepath.Ext(path), func() error { return s.FS.Remove(path) })
}

func (s steppedFS) SyncDir(dir string) error {
	return s.step("sync", "", func() error { return s.FS.SyncDir(dir) })
}

func TestNoAppendWaitsForTheSpareOrFailsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, outcome := options(t.TempDir()), make(chan error)
		o.Disk.FS = steppedFS{newReclaimer(t), func(what, name string, do func() error) error {
			if what == "rename" && name == spareFile+".tmp" {
				if err := <-outcome; err != nil {
					return err
				}
			}
			return do()
		}}
		log, err := openWAL(o)
		require.NoError(t, err)
		store := func(first, last uint64) {
			require.NoError(t, log.StoreLogs(entries(first, last, 1)))
			synctest.Wait()
		}
		files := func(pattern string) []string {
			synctest.Wait()
			names, err := filepath.Glob(filepath.Join(o.Dir, pattern))
			require.NoError(t, err)
			return names
		}
		store(1, 5)
		require.Empty(t, files("*.tmp"), "a small log has no spare")
		store(6, 30)
		store(31, 60)
		require.Len(t, files("*.wal"), 3, "while the spare hangs")
		outcome <- syscall.ENOSPC
		require.Empty(t, files("*.tmp"))

		close(outcome)
		store(61, 61)
		spare, err := os.Stat(filepath.Join(o.Dir, spareFile))
		require.NoError(t, err)
		store(62, 90)
		next, err := os.Stat(files("*.wal")[3])
		require.NoError(t, err)
		require.True(t, os.SameFile(spare, next))

		store(91, 91)
		wantEntries(t, log, entries(1, 91, 1)...)
		require.Len(t, files("*.tmp"), 1)
		require.NoError(t, log.Close())
		require.Empty(t, files("*.tmp"))
	})
}

// span is the entries from first to last. It is empty if last is below first.
type span struct{ first, last uint64 }

// outages keeps what a power loss would leave after each step: only fsynced pages, under the
// present names and under those of the directory's last fsync.
type outages struct {
	t     *testing.T
	cache *cachedFS
	files *Files

	mu     sync.Mutex
	synced *Files // hard links
	spans  []span // before and after the running call
	images []outage
}

type outage struct {
	step  string
	files *Files
	spans []span
}

func (o *outages) step(what, name string, do func() error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := do()
	if what == "sync" {
		o.synced = &Files{Dir: o.t.TempDir()}
		names, globbing := filepath.Glob(filepath.Join(o.files.Dir, LogDir, "*"))
		err = errors.Join(err, globbing, os.Mkdir(filepath.Join(o.synced.Dir, LogDir), 0o700))
		for _, name := range names {
			err = errors.Join(err, os.Link(name, filepath.Join(o.synced.Dir, LogDir, filepath.Base(name))))
		}
	}
	names := o.files
	if what == "return" {
		names = o.synced
	}
	o.images = append(o.images, outage{what + " " + name, o.cache.powerCut(o.t, names), o.spans})
	return err
}

// change runs a call after which the log is a span.
func (o *outages) change(to span, call func() error) {
	o.spans = []span{o.spans[0], to}
	require.NoError(o.t, call())
	synctest.Wait()
	o.spans = []span{to}
	require.NoError(o.t, o.step("return", "", func() error { return nil }))
}

func TestAPowerLossAtAnyStepOfRotationAndDeletionLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &outages{t: t, cache: newCachedFS(t), files: newFiles(t), spans: []span{{1, 0}}}
		opts := options(filepath.Join(o.files.Dir, LogDir))
		opts.Disk.FS = steppedFS{newReclaimer(t), o.step}
		log, err := o.cache.open(opts)
		require.NoError(t, err)
		grow := func(ends ...uint64) {
			for _, last := range ends {
				was := o.spans[0]
				o.change(span{was.first, last}, func() error { return log.StoreLogs(entries(was.last+1, last, 1)) })
			}
		}
		grow(12, 22, 23, 35, 44, 56, 66, 67)
		o.change(span{46, 67}, func() error { return log.DeleteRange(1, 45) })
		o.change(span{46, 60}, func() error { return log.DeleteRange(61, 67) })
		grow(61)
		o.change(span{62, 61}, func() error { return log.DeleteRange(46, 61) })
		grow(62)
		require.NoError(t, log.Close())

		var steps []string
		for _, image := range o.images {
			steps = append(steps, image.step)
			image.check(t, strings.Join(steps, ", "))
		}
		require.Subset(t, steps, []string{"rename " + spareFile, "rename segments.tmp", "remove .wal"})
	})
}

func (o outage) check(t *testing.T, after string) {
	t.Helper()
	dir := filepath.Join(o.files.Dir, LogDir)
	log, err := openWAL(options(dir))
	require.NoError(t, err, after)
	defer func() { require.NoError(t, log.Close()) }()
	require.NoFileExists(t, filepath.Join(dir, spareFile))
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	require.NoError(t, errors.Join(err1, err2))
	i := slices.IndexFunc(o.spans, func(s span) bool { return s == span{first, last} || last == 0 && s.last < s.first })
	require.GreaterOrEqual(t, i, 0, "the log is [%d, %d], want one of %v after %s", first, last, o.spans, after)
	s := o.spans[i]
	require.NoError(t, log.StoreLogs(entries(s.last+1, s.last+1, 1)), after)
	wantEntries(t, log, entries(s.first, s.last+1, 1)...)
}

// BenchmarkSlowestAppends appends 32 KiB each millisecond or slower, and cuts 128 MiB at a time
// beside that. Run it with -benchtime=10000x.
func BenchmarkSlowestAppends(b *testing.B) {
	o := options(b.TempDir())
	o.SegmentBytes = 8 << 20
	o.Disk.FS = newReclaimer(b)
	log, err := openWAL(o)
	require.NoError(b, err)
	tick := time.NewTicker(time.Millisecond)
	var took []time.Duration
	var cutting sync.WaitGroup
	for next := entry(1, 1, 32<<10); b.Loop(); next.Index++ {
		<-tick.C
		began := time.Now()
		require.NoError(b, log.StoreLog(next))
		took = append(took, time.Since(began))
		if last := next.Index; last%4096 == 0 {
			cutting.Go(func() { err = log.DeleteRange(1, last-1) })
		}
	}
	cutting.Wait()
	require.NoError(b, errors.Join(err, log.Close()))
	slices.Sort(took)
	for _, p := range []float64{50, 99, 99.9, 100} {
		b.ReportMetric(took[int(float64(len(took)-1)*p/100)].Seconds()*1000, fmt.Sprintf("p%g-ms", p))
	}
}
