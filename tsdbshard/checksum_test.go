package tsdbshard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testhistograms"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// TestChecksumGolden checks the test vectors of docs/format/checksum.md: the hashed
// stream and its hash.
func TestChecksumGolden(t *testing.T) {
	integer := &histogram.Histogram{
		Schema: 3, ZeroThreshold: 0.001, ZeroCount: 2, Count: 9, Sum: 12.5,
		PositiveSpans:   []histogram.Span{{Offset: -1, Length: 3}},
		PositiveBuckets: []int64{3, -3, 4}, // 3, 0, 4
	}
	float := &histogram.FloatHistogram{
		CounterResetHint: histogram.GaugeType, Schema: histogram.CustomBucketsSchema, Count: 1.5, Sum: 2,
		PositiveSpans:   []histogram.Span{{Offset: 1, Length: 1}},
		PositiveBuckets: []float64{1.5}, CustomValues: []float64{1, 5},
	}
	for name, b := range map[string]*batchBuilder{
		"nothing": nil,
		"floats":  batchOf(1, 1).float(metricA(), 10, 1).floatWithStart(metricA(), 25, 5, 2.5),
		"everything": batchOf(300, 1).histogram(canonical("__name__", "h", "job", "x"), 10, 0, integer, nil).
			histogram(canonical("__name__", "h", "job", "x"), 20, 7, nil, float).
			exemplar(canonical("__name__", "h", "job", "x"), 20, 1, canonical("trace_id", "abc")).
			metadata("h", "histogram", "seconds", "Help."),
	} {
		r := newRig(t, t.TempDir(), openRange(0, 100))
		if b != nil {
			r.write(&b.Batch)
		}
		r.seal(wire.Seal{})
		src := r.sources(nil)
		h := newLogicalHash()
		require.NoError(t, src.walk(t.Context(), r.shard.cfg.Workers.Job(), h))
		src.View.Close()
		stream := hex.EncodeToString(h.buf) // all but its last record
		got := fmt.Sprintf("%s\n%s\n", stream, r.checksum(nil))
		golden, err := os.ReadFile("testdata/checksum-" + name + ".txt")
		require.NoError(t, err)
		require.Equal(t, string(golden), got, name)
	}
}

func TestPlainFloatsAreHashedAsAnySample(t *testing.T) {
	times := []int64{0, -1, math.MinInt64, math.MaxInt64}
	for shift := range 63 {
		times = append(times, 1<<shift-1, 1<<shift, 0x5a5a5a5a5a5a5a5a>>shift)
	}
	for _, at := range times {
		for _, start := range []int64{0, 7, at} {
			var floats chunk.Columns
			want := []byte("before")
			ascending := []int64{at, at, at, dayStart, dayStart + 1, dayStart + 200, dayStart + 30_000, dayStart + 4e6, dayStart + 5e9}
			slices.Sort(ascending)
			for i, time := range ascending {
				s := sample{T: time, ST: start * int64(i%2), V: 0.1 * float64(i)}
				floats.Add(s.T, s.ST, s.V)
				want = appendLogicalSample(want, &s)
			}
			require.Equal(t, want, appendLogicalFloats([]byte("before"), &floats, 0, len(ascending)), "time %d", at)
		}
	}
}

func TestTablesOfHistogramsAreHashedAsTheSentSamples(t *testing.T) {
	rng, r, want := rand.New(rand.NewPCG(testsize.Seed(t, 1), 2)), newRig(t, t.TempDir(), openRange(0, 1e9)), newLogicalHash()
	for i := range 100 {
		s := logicalSeries{tenant: 1, labels: canonical("n", fmt.Sprint(100+i)), columns: new(chunk.Columns), samples: testhistograms.Any(rng).Series(rng, 0, 1000, 300)}
		require.NoError(t, want.series(&s))
		for _, sent := range s.samples {
			if b := batchOf(1, 1); sent.H == nil && sent.FH == nil {
				r.write(&b.float(s.labels, sent.T, sent.V).Batch)
			} else {
				r.write(&b.histogram(s.labels, sent.T, sent.ST, sent.H, sent.FH).Batch)
			}
		}
	}
	r.seal(wire.Seal{})
	require.Equal(t, fmt.Sprintf("%x", want.sum()), r.checksum(nil))
	require.NoError(t, r.canonical(nil).Close())
}

// checksumOf returns the logical checksum of a canonical block.
func checksumOf(ctx context.Context, c *block.Canonical) (sum [sha256.Size]byte, err error) {
	h := newLogicalHash()
	s := logicalSeries{columns: new(chunk.Columns)}
	var dec chunk.Decoder
	cursor := c.Series()
	for cursor.Next() {
		if err := ctx.Err(); err != nil {
			return sum, err
		}
		s.tenant, s.labels, s.exemplars = cursor.Tenant(), cursor.Labels(), cursor.Exemplars()
		s.samples = s.samples[:0]
		for _, c := range cursor.Chunks() {
			if s.samples, err = dec.AppendTo(s.samples, &c); err != nil {
				return sum, err
			}
		}
		if err := h.series(&s); err != nil {
			return sum, err
		}
	}
	if err := cursor.Err(); err != nil {
		return sum, err
	}
	if err := c.MetadataAll(h.metadata); err != nil {
		return sum, err
	}
	return h.sum(), nil
}
