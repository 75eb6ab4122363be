package node

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/archive/store"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testwait"
)

var recordArchive = flag.Bool("record-archive", false, "add an archive of the newest format to testdata; never replace one")

// Each has a sealed day with a deletion and an overlay, and an open day with blocks and a log.
func TestArchivesOfEveryFormatAreRestored(t *testing.T) {
	t.Parallel()
	if *recordArchive {
		recordStoredArchive(t)
	}
	dirs, err := filepath.Glob("testdata/archives/*")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, dir := range dirs {
		s := newSite(t, 1)
		require.NoError(t, os.CopyFS(s.dir, os.DirFS(dir)))
		folder, err := archive.Find(t.Context(), s.url, func(store.Location) (store.Store, error) { return s.sound, nil })
		require.NoError(t, err)
		v, err := folder.Verify(t.Context(), archive.Choice{}, func(int64, int64) {})
		require.NoError(t, err)
		require.Empty(t, v.Problems)
		s.clock.Move(time.UnixMilli(v.Point.Ref.End).Sub(s.clock.Now()))
		want, err := os.ReadFile(filepath.Join(dir, "samples.txt"))
		require.NoError(t, err)
		require.Equal(t, string(want), fmt.Sprintln(exported(t, s.start(s.restoring(1, config.Restore{})...)[0], "acme")), dir)
	}
}

func recordStoredArchive(t *testing.T) {
	s := newSite(t, 1)
	settings := s.settings(1)[0]
	settings.Archive.Every = time.Hour
	n := s.start(settings)[0]
	s.writeDays(n, "acme", 1)
	n.flushAll(t)
	deleteJob(t, n, "acme", "b")
	write(t, n, "acme", s.clock.Now().Add(time.Minute), fourJobs...)
	write(t, n, "acme", s.clock.Now().Add(time.Minute-2*day), fourJobs...)
	testwait.For(t, "the blocks", func() bool {
		backUp(t, n, fmt.Sprint(s.clock.Now().UnixMilli()))
		return len(s.objects(n, "sets/*/*.qdelta")) == 2
	})
	backUp(t, n, "last")
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "samples.txt"), fmt.Appendln(nil, exported(t, n, "acme")), 0o600))
	require.NoError(t, n.Close())
	require.NoError(t, os.CopyFS(fmt.Sprintf("testdata/archives/format-%d", quorate.NewestFormat), os.DirFS(s.dir)))
}
