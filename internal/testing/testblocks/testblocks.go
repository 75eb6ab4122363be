// Package testblocks writes TSDB blocks for tests, with Prometheus' own writers of chunks and indexes.
package testblocks

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/index"
	"github.com/stretchr/testify/require"
)

// Point is a float at a time (ms).
type Point struct {
	T int64
	V float64
}

// Series is a series of a block.
type Series struct {
	Labels labels.Labels
	Chunks []chunks.Meta
}

// Floats returns a series with the names and values of labels, and points in order of time.
func Floats(points []Point, pairs ...string) Series {
	s := Series{Labels: labels.FromStrings(pairs...)}
	for part := range slices.Chunk(points, 120) {
		s.Chunks = append(s.Chunks, chunks.Meta{MinTime: part[0].T, MaxTime: part[len(part)-1].T, Chunk: XOR(part)})
	}
	return s
}

// XOR encodes points as one chunk.
func XOR(points []Point) chunkenc.Chunk {
	chunk := chunkenc.NewXORChunk()
	to, _ := chunk.Appender() // an empty chunk has nothing to decode
	for _, p := range points {
		to.Append(0, p.T, p.V)
	}
	return chunk
}

// Block describes a block. Its time is that of its chunks.
type Block struct {
	Series []Series
	// External are its external labels. If they are nil, it has no section of Thanos.
	External map[string]string
	// Resolution (ms) is 0 for raw samples.
	Resolution int64
	// Sources are the directories of the blocks that it was made from.
	Sources []string
}

// Write writes the block into a directory, and returns its path. Its files of chunks are small, so it has several.
func (b Block) Write(t testing.TB, parent string) string {
	t.Helper()
	meta := tsdb.BlockMeta{ULID: ulid.MustNew(ulid.Now(), rand.Reader), Version: 1, MinTime: math.MaxInt64, MaxTime: math.MinInt64}
	dir := filepath.Join(parent, meta.ULID.String())
	require.NoError(t, os.MkdirAll(dir, 0o700))
	series := slices.SortedFunc(slices.Values(b.Series), func(x, y Series) int { return labels.Compare(x.Labels, y.Labels) })
	symbols := map[string]bool{}
	data, err := chunks.NewWriter(filepath.Join(dir, "chunks"), chunks.WithSegmentSize(128<<10))
	require.NoError(t, err)
	for n := range series {
		series[n].Chunks = slices.Clone(series[n].Chunks)
		require.NoError(t, data.WriteChunks(series[n].Chunks...))
		series[n].Labels.Range(func(l labels.Label) { symbols[l.Name], symbols[l.Value] = true, true })
		meta.Stats.NumSeries++
		for _, c := range series[n].Chunks {
			meta.MinTime, meta.MaxTime = min(meta.MinTime, c.MinTime), max(meta.MaxTime, c.MaxTime+1)
			meta.Stats.NumChunks++
			meta.Stats.NumSamples += uint64(c.Chunk.NumSamples())
		}
	}
	require.NoError(t, data.Close())
	writeIndex(t, dir, slices.Sorted(maps.Keys(symbols)), series)
	for _, source := range b.Sources {
		meta.Compaction.Sources = append(meta.Compaction.Sources, ulid.MustParseStrict(filepath.Base(source)))
	}
	all := struct {
		tsdb.BlockMeta
		Thanos map[string]any `json:"thanos,omitempty"`
	}{BlockMeta: meta}
	if b.External != nil {
		all.Thanos = map[string]any{"labels": b.External, "downsample": map[string]int64{"resolution": b.Resolution}}
	}
	text, err := json.Marshal(all)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "meta.json"), text, 0o600))
	return dir
}

func writeIndex(t testing.TB, dir string, symbols []string, series []Series) {
	t.Helper()
	w, err := index.NewWriter(t.Context(), filepath.Join(dir, "index"))
	require.NoError(t, err)
	for _, symbol := range symbols {
		require.NoError(t, w.AddSymbol(symbol))
	}
	for n, s := range series {
		require.NoError(t, w.AddSeries(storage.SeriesRef(n), s.Labels, s.Chunks...))
	}
	require.NoError(t, w.Close())
}
