package interchange

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func flipByte(path string, at int) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[at] ^= 1
	return os.WriteFile(path, data, 0o600)
}

func TestADamagedBlockIsNamedAndTheOthersCanBeImported(t *testing.T) {
	for name, c := range map[string]struct {
		file    string
		spoil   func(path string) error
		planned bool // it shows before anything is sent
		saved   int  // samples of the block
	}{
		"no chunks":      {"chunks/000001", os.Remove, true, 0},
		"no index":       {"index", os.Remove, true, 0},
		"half an index":  {"index", func(path string) error { return os.Truncate(path, 100) }, true, 0},
		"half its meta":  {"meta.json", func(path string) error { return os.Truncate(path, 100) }, true, 0},
		"a wrong symbol": {"index", func(path string) error { return flipByte(path, 16) }, false, 0},
		"a wrong sample": {"chunks/000001", func(path string) error { return flipByte(path, 16) }, false, 10},
	} {
		for _, inBucket := range []bool{false, true} {
			dir, r := t.TempDir(), &receiver{}
			blocks := []string{up(t, dir, 0), up(t, dir, 24), up(t, dir, 48)}
			want, path := readBlocks(t, math.MinInt64, math.MaxInt64, blocks), filepath.Join(blocks[1], c.file)
			sound, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NoError(t, c.spoil(path))
			missed := 0
			cfg := ImportConfig{
				Endpoint: r.endpoint(), Paths: []string{dir}, StateFile: filepath.Join(t.TempDir(), "state"),
				Planned: func(plan *BlockPlan) { missed = len(plan.Missed()) },
			}
			if inBucket {
				cfg.Paths = nil
				_, cfg.Buckets = asBucket(t, dir)
			}
			_, err = Import(t.Context(), cfg)
			require.ErrorContains(t, err, filepath.Base(blocks[1]), name)
			require.ErrorContains(t, err, "--continue-on-error", name)
			require.Equal(t, c.planned, missed == 1 && r.count() == 0, name)

			cfg.ContinueOnError = true
			for range 2 { // the state file does not hide the damage
				_, err = Import(t.Context(), cfg)
				require.ErrorContains(t, err, filepath.Base(blocks[1]), name)
				require.Equal(t, 40+c.saved, r.contents(t).samples(), name)
			}

			require.NoError(t, os.WriteFile(path, sound, 0o600))
			require.EqualValues(t, 20, importAll(t, cfg).Samples, name)
			wantEqual(t, r.contents(t), want)
		}
	}
}
