package tsdbblock

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) {
	testwait.TempInMemory()
	m.Run()
}

func noisy(n int, seed uint64) (points []testblocks.Point) {
	random := rand.New(rand.NewPCG(seed, 0))
	for at := range int64(n) {
		points = append(points, testblocks.Point{T: at * 1000, V: random.Float64()})
	}
	return points
}

// readAll returns the bytes of the chunks in a range, by series.
func readAll(ctx context.Context, dir string, mint, maxt int64) (all map[string][]string, err error) {
	r, err := Open(dir)
	if err != nil {
		return nil, err
	}
	all = map[string][]string{}
	err = r.Scan(ctx, func(scanned *Entry) error {
		e, err := r.Entry(scanned.Offset)
		if err != nil {
			return err
		}
		chunks, err := r.Chunks(&e, mint, maxt)
		for _, c := range chunks {
			all[e.Labels.String()] = append(all[e.Labels.String()], string(c.Data))
		}
		return err
	})
	return all, errors.Join(err, r.Close())
}

func chunksOf(series []testblocks.Series, mint, maxt int64) map[string][]string {
	all := map[string][]string{}
	for _, s := range series {
		for _, c := range s.Chunks {
			if c.OverlapsClosedInterval(mint, maxt) {
				all[s.Labels.String()] = append(all[s.Labels.String()], string(c.Chunk.Bytes()))
			}
		}
	}
	return all
}

func TestAReaderReturnsWhatPrometheusHasWritten(t *testing.T) {
	series := []testblocks.Series{testblocks.Floats(noisy(30_000, 0), "Größe", strings.Repeat("x", 2*scanBytes), "__name__", "long")}
	for n := range 60 {
		series = append(series, testblocks.Floats(noisy(1+n*11, uint64(n)), "__name__", "up", "n", fmt.Sprint(n)))
	}
	dir := testblocks.Block{Series: series}.Write(t, t.TempDir())
	for _, span := range [][2]int64{{math.MinInt64, math.MaxInt64}, {119_000, 120_000}, {119_001, 119_999}, {500_000, 9_000_000}} {
		got, err := readAll(t.Context(), dir, span[0], span[1])
		require.NoError(t, err)
		require.Equal(t, chunksOf(series, span[0], span[1]), got)
	}
}

func TestNoWrongOrMissingByteChangesWhatIsRead(t *testing.T) {
	series := []testblocks.Series{testblocks.Floats(noisy(3, 1), "__name__", "a"), testblocks.Floats(noisy(121, 2), "__name__", "b", "job", "c")}
	dir, want := testblocks.Block{Series: series}.Write(t, t.TempDir()), chunksOf(series, math.MinInt64, math.MaxInt64)
	for _, name := range []string{indexFile, segmentName(0)} {
		path := filepath.Join(dir, name)
		sound, err := os.ReadFile(path)
		require.NoError(t, err)
		for at := range sound {
			flipped, zeroed := []byte(string(sound)), []byte(string(sound))
			flipped[at] ^= 0x81
			clear(zeroed[at:min(at+32, len(sound))])
			for _, data := range [][]byte{flipped, zeroed, sound[:at]} {
				require.NoError(t, os.WriteFile(path, data, 0o600))
				if got, err := readAll(t.Context(), dir, math.MinInt64, math.MaxInt64); err == nil {
					require.Equal(t, want, got, "%s at %d", name, at)
				} else {
					require.ErrorIs(t, err, ErrDamaged, "%s at %d", name, at)
				}
			}
		}
		require.NoError(t, os.WriteFile(path, sound, 0o600))
	}
}

// Checksums keep a fuzzer out of whole files, so it gets their parts.
func FuzzRecords(f *testing.F) {
	f.Add([]byte{1, 0, 1, 2, 2, 5, 8, 1, 5, 20})
	f.Add([]byte{2, 1, 0, 0, 2, 1, 0, 0, 0, 0, 2, 1, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, s := range []symbols{{table: []byte("\x01a\x01b"), starts: []uint32{0, 2}}, {table: data, offset: 1}} {
			e, err := s.decodeEntry(0, data, new(labels.ScratchBuilder))
			if err == nil {
				_, err = e.Overlaps(math.MaxInt64, math.MaxInt64)
			}
			require.True(t, err == nil || errors.Is(err, ErrDamaged), err)
		}
		_, err := Chunk{Encoding: Downsampled, Data: data}.Aggregates()
		require.True(t, err == nil || errors.Is(err, ErrDamaged), err)
	})
}
