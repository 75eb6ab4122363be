package tsdbshard

import (
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

// Histograms fill a chunk with few samples, and encoding them again costs most of a merge.
func TestAMergeCopiesFullChunksOfHistograms(t *testing.T) {
	samples := make([]sample, 300)
	for i := range samples {
		h := &histogram.Histogram{PositiveSpans: []histogram.Span{{Length: 30}}, PositiveBuckets: make([]int64, 30), Sum: float64(i)}
		before := int64(0)
		for b := range h.PositiveBuckets {
			count := int64(1000*i + i*i*(b+7)%997)
			h.PositiveBuckets[b], h.Count, before = count-before, h.Count+uint64(count), count
		}
		samples[i] = sample{T: int64(i), H: h}
	}
	chunks, err := chunk.AppendChunks(nil, samples)
	require.NoError(t, err)
	require.Less(t, chunks[0].Rows, chunk.MaxFloatRows/2)
	m := &deltaMerger{g: gatherAll()}
	for _, c := range chunks {
		m.parts = append(m.parts, part{Chunk: c})
	}
	require.NoError(t, m.encode(false))
	require.Len(t, m.chunks, len(chunks))
	for i, c := range chunks[:len(chunks)-1] {
		require.Same(t, &c.Values[0], &m.chunks[i].Values[0])
	}
}
