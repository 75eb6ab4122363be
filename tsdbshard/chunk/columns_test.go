package chunk

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPartOfAChunkIsDecodedAlone(t *testing.T) {
	rng, shortened, skipped := rand.New(rand.NewPCG(1, 1)), 0, 0
	for round := range 4000 {
		samples, jitter, rise := make([]Sample, 1+rng.IntN(MaxFloatRows)), int64(1)<<rng.IntN(16), int64(1)<<rng.IntN(40)
		for i, at, v := 0, int64(0), 0.; i < len(samples); i++ {
			at, v = at+1+rng.Int64N(jitter)+1e6*(rng.Int64N(500)/499), v+float64(rng.Int64N(rise))
			if round%2 == 0 { // a gauge
				v = float64(rng.Int64N(rise))
			}
			if samples[i] = (Sample{T: at, V: v}); rng.IntN(1000) == 0 {
				samples[i].V = math.Inf(1)
			}
		}
		chunks, err := new(Encoder).AppendChunks(nil, samples)
		require.NoError(t, err)
		c, maxt := &chunks[0], samples[rng.IntN(len(samples))].T-rng.Int64N(3)

		mint := maxt - rng.Int64N(max(maxt, 0)+1)
		times, first, err := c.AppendTimesIn([]int64{-1}, mint, maxt)
		require.NoError(t, err)
		n := len(times) - 1
		values, err := new(ColumnDecoder).AppendRows([]float64{-1}, c.Values, c.Rows, first, n)
		require.NoError(t, err)
		got := make([]Sample, len(values)-1)
		for i := range got {
			got[i] = Sample{T: times[1+i], V: values[1+i]}
		}
		require.Equal(t, samples[first:][:n], got)
		if first > 0 {
			require.Less(t, samples[first-1].T, mint)
			skipped++
		}
		if end := first + n; end < len(samples) {
			require.Greater(t, samples[end].T, maxt)
			shortened++
		}
	}
	require.Greater(t, shortened, 1400)
	require.Greater(t, skipped, 700)
}
