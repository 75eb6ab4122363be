package blockmerge

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// aggregate returns Count, Sum, Min, Max and Counter of raw points, as tsdbblock.Aggregates describes them.
// The suite with the real Thanos shows that this model is right.
func aggregate(raw []point, resolution int64) (all [5][]point) {
	all[4] = raw[:1:1]
	counter, last := raw[0].V, raw[len(raw)-1]
	for n := 0; n < len(raw); {
		end := min(raw[n].T/resolution*resolution+resolution-1, last.T)
		values := [5]float64{0, 0, raw[n].V, raw[n].V}
		for ; n < len(raw) && raw[n].T <= end; n++ {
			v := raw[n].V
			increase, _ := increaseOf(asSamples(raw[max(n-1, 0) : n+1]))
			counter += increase
			values = [5]float64{values[0] + 1, values[1] + v, min(values[2], v), max(values[3], v), counter}
		}
		for kind, v := range values {
			all[kind] = append(all[kind], point{T: end, V: v})
		}
	}
	all[4] = append(all[4], last)
	return all
}

// aggregateChunk is a chunk of a downsampled block.
type aggregateChunk struct {
	chunkenc.Chunk // the count
	data           []byte
}

func (c aggregateChunk) Bytes() []byte { return c.data }

func (aggregateChunk) Encoding() chunkenc.Encoding { return tsdbblock.Downsampled }

// downsample returns a series with a chunk for every 600 raw points.
func downsample(raw []point, resolution int64, pairs ...string) testblocks.Series {
	s := testblocks.Floats(nil, pairs...)
	for batch := range slices.Chunk(raw, 600) {
		all := aggregate(batch, resolution)
		c := aggregateChunk{Chunk: testblocks.XOR(all[0])}
		for _, points := range all {
			part := testblocks.XOR(points)
			c.data = append(binary.AppendUvarint(c.data, uint64(len(part.Bytes()))), byte(part.Encoding()))
			c.data = append(c.data, part.Bytes()...)
		}
		s.Chunks = append(s.Chunks, chunks.Meta{MinTime: all[0][0].T, MaxTime: batch[len(batch)-1].T, Chunk: c})
	}
	return s
}

func upsample(t *testing.T, raw []point, resolution int64, kind metricKind) (samples []sample) {
	t.Helper()
	for _, c := range downsample(raw, resolution).Chunks {
		var err error
		samples, err = appendDownsampled(samples, tsdbblock.Chunk{Encoding: c.Chunk.Encoding(), Data: c.Chunk.Bytes()}, resolution, kind)
		require.NoError(t, err)
	}
	return samples
}

func TestADownsampledCounterKeepsItsIncreaseAcrossResetsAndChunks(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		resolution, resetEvery, idle := []int64{5 * minute, hour}[seed%2], []int{200, 1000, 1e9}[seed%3], random.IntN(100)
		raw, v := scrapes(midnight, midnight+2*Day), random.Float64()*1e4
		for n := range raw {
			if random.IntN(resetEvery) == 0 {
				v = 0
			}
			if random.IntN(100) >= idle {
				v += random.Float64()
			}
			raw[n].V = v
		}
		got := upsample(t, raw, resolution, probablyCounter)
		require.Len(t, inOrder(slices.Clone(got), func(int64) {}), len(got), "seed %d", seed)
		require.Equal(t, asSamples(raw[len(raw)-1:]), got[len(got)-1:], "seed %d: it joins raw days", seed)
		_, wantResets := increaseOf(asSamples(raw))
		_, resets := increaseOf(got)
		require.LessOrEqual(t, resets, wantResets, "seed %d", seed)
		for end := midnight + 5*hour; end < midnight+2*Day; end += 5 * hour {
			want, _ := increaseOf(within(asSamples(raw), Span{0, end - 1}))
			increase, _ := increaseOf(within(got, Span{0, end - 1}))
			require.InDelta(t, want, increase+got[0].v-raw[0].V, float64(resolution/minute), "seed %d: a peak comes at most an interval early", seed)
		}
		want, _ := increaseOf(asSamples(raw))
		increase, _ := increaseOf(slices.Concat(asSamples(raw[:1]), got))
		require.InDelta(t, want, increase, 1e-5, "seed %d", seed)
	}
}

func TestADownsampledGaugeBecomesItsMean(t *testing.T) {
	raw := scrapes(midnight, midnight+hour)
	for n := range raw {
		raw[n].V = float64(100 + n%5)
	}
	for _, kind := range []metricKind{gauge, probablyCounter} {
		got := upsample(t, raw, 5*minute, kind)
		require.Len(t, got, 12)
		require.Equal(t, sample{t: midnight + 5*minute - 1, v: 102}, got[0])
	}
	increase, _ := increaseOf(upsample(t, raw, 5*minute, certainlyCounter))
	require.InDelta(t, 12*4+11*100, increase, 0)
}

func TestAGaugeWithACountersNameThatRarelyFallsKeepsItsValues(t *testing.T) {
	raw := scrapes(midnight, midnight+30*minute)
	for n := range raw {
		raw[n].V = []float64{10, 4, 3}[n/10]
	}
	var values []float64
	for _, s := range upsample(t, raw, 5*minute, probablyCounter) {
		values = append(values, s.v)
	}
	require.Equal(t, []float64{10, 10, 10, 4, 4, 3, 3}, values)

	for n := range raw {
		raw[n].V = 10
	}
	raw[7].V, raw[22].V = 9, 9
	for _, s := range upsample(t, raw, 5*minute, probablyCounter) {
		require.InDelta(t, 10, s.v, 0.21, "a dip is no reset")
	}
}

func TestACounterThatIsResetDuringAnOutageStaysACounter(t *testing.T) {
	raw := slices.Concat(scrapes(midnight, midnight+hour), scrapes(midnight+5*hour, midnight+6*hour))
	for n := range raw {
		raw[n].V = float64(1000 + n - n/60*200)
	}
	got := upsample(t, raw, 5*minute, probablyCounter)
	require.Equal(t, asSamples(raw[len(raw)-1:]), got[len(got)-1:])
}

func TestADownsampledHistogramCountsAResetOnce(t *testing.T) {
	raw := scrapes(midnight, midnight+10*hour)
	for n := range raw {
		raw[n].V = float64((1000 + n) % 1302) // one observation a minute
	}
	var a aggregates
	all := aggregate(raw, 5*minute)
	a.count = asSamples(all[0])
	for to, points := range map[*[]sample][]point{&a.sum: all[1], &a.counter: all[4][1 : len(all[4])-1]} {
		for _, p := range points {
			h := &histogram.FloatHistogram{Count: p.V, PositiveSpans: []histogram.Span{{Length: 1}}, PositiveBuckets: []float64{p.V}}
			*to = append(*to, sample{t: p.T, v: p.V, fh: h})
		}
	}
	got, err := a.appendHistogramCounter(nil)
	require.NoError(t, err)
	for _, s := range got {
		require.NoError(t, s.fh.Validate())
	}
	next := sample{t: midnight + 10*hour, v: raw[len(raw)-1].V + 1}
	increase, resets := increaseOf(append(got, next))
	require.Equal(t, 1, resets)
	require.InDelta(t, 595-5, increase, 5, "at most two intervals too few")
	require.InDelta(t, next.v-3, got[len(got)-1].v, 0, "the last mean")
}
