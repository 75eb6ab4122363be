package chunk_test

import (
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

func decodedOf(t *testing.T, chunks []chunk.Chunk) (samples []chunk.Sample, bytes int) {
	t.Helper()
	for _, c := range chunks {
		var err error
		samples, err = c.AppendTo(samples)
		require.NoError(t, err)
		bytes += len(c.Values)
	}
	return samples, bytes
}

func TestRisingHistogramsArePackedDirectly(t *testing.T) {
	var p chunk.Packer
	for seed := range uint64(4) {
		sent := latencies(seed)
		for i := range sent {
			h := sent[i].H
			sent[i].ST, h.NegativeSpans, h.NegativeBuckets = int64(i/300), []histogram.Span{{Length: 2}}, []int64{int64(i), 1}
		}
		streams, usual := packedOf(t, &p, sent)
		want, _ := decodedOf(t, streams)
		want[0].H.CounterResetHint = histogram.CounterResetHint(seed % 2)
		marker := chunk.Sample{T: math.MaxInt64}
		packed, rest := p.AppendRising(nil, append(want, marker))
		require.Equal(t, []chunk.Sample{marker}, rest)

		got, bytes := decodedOf(t, packed)
		_, usualBytes := decodedOf(t, usual)
		require.LessOrEqual(t, bytes, usualBytes)
		require.Len(t, got, len(want))
		for i := range got {
			require.Equal(t, bitsOf(want[i], true), bitsOf(got[i], i%chunk.MaxFloatRows > 0), "row %d", i)
		}
	}
}

func TestOtherHistogramsAreLeftToChunkenc(t *testing.T) {
	for name, change := range map[string]func(*chunk.Sample){
		"a reset":           func(s *chunk.Sample) { s.H.Count = 0 },
		"a lost bucket":     func(s *chunk.Sample) { s.H.PositiveSpans, s.H.PositiveBuckets = nil, nil },
		"a sender's reset":  func(s *chunk.Sample) { s.H.CounterResetHint = histogram.CounterReset },
		"a gauge":           func(s *chunk.Sample) { s.H.CounterResetHint = histogram.GaugeType },
		"another schema":    func(s *chunk.Sample) { s.H.Schema-- },
		"a stale histogram": func(s *chunk.Sample) { s.H.Sum = math.Float64frombits(value.StaleNaN) },
		"a huge count":      func(s *chunk.Sample) { s.H.Count = 1<<53 + 1 },
		"a float histogram": func(s *chunk.Sample) { s.H, s.FH = nil, s.H.ToFloat(nil) },
	} {
		samples := latencies(1)
		change(&samples[len(samples)-1])
		packed, rest := new(chunk.Packer).AppendRising(nil, samples)
		require.Empty(t, packed, name)
		require.Len(t, rest, len(samples), name)
	}
}
