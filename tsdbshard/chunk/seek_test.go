package chunk

import (
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"

	"github.com/stretchr/testify/require"
)

// randomChunk returns a chunk whose steps have some width, outliers and sign.
func randomChunk(t testing.TB, rng *rand.Rand) Chunk {
	t.Helper()
	samples := make([]Sample, 1+rng.IntN(MaxFloatRows))
	width, outliers, power := rng.IntN(45), 1+rng.IntN(40), powersOfTen[rng.IntN(2)*3]
	factor, down, jitter := int64(1+rng.IntN(2)*rng.IntN(5000)), rng.IntN(3)/2, rng.IntN(3)*rng.IntN(20_000)
	at, x := rng.Int64N(1<<40)-1<<39, rng.Int64N(1<<30)
	for i := range samples {
		step := rng.Int64N(1<<width) - int64(down)<<width/2
		if rng.IntN(outliers) == 1 {
			step = rng.Int64N(1 << rng.IntN(30))
		}
		if at += 15_000; jitter > 0 && rng.IntN(outliers) == 0 {
			at += rng.Int64N(int64(jitter))
		}
		x += step * factor % (1 << 44)
		samples[i] = Sample{T: at, V: float64(x) / power}
	}
	chunks, err := new(Encoder).AppendChunks(nil, samples)
	require.NoError(t, err)
	return chunks[0]
}

// checkSeeker compares a Seeker with the decoder, and reports whether it has opened the values.
func checkSeeker(t testing.TB, s *Seeker, c *Chunk, rng *rand.Rand) (opened bool) {
	t.Helper()
	values, err := new(ColumnDecoder).AppendValues(nil, c)
	if v, constant := c.Constant(); constant {
		require.Equal(t, slices.Repeat([]float64{v}, c.Rows), values)
	}
	if s.OpenRising(c) {
		require.NoError(t, err)
		require.True(t, slices.IsSorted(values))
	}
	if opened = s.OpenValues(c); opened {
		require.NoError(t, err)
		for row := 0; row < c.Rows; row = max(row+rng.IntN(1<<rng.IntN(9))-rng.IntN(8)/7*rng.IntN(50), 0) {
			require.Equal(t, math.Float64bits(values[row]), math.Float64bits(s.Value(row)), "row %d", row)
		}
	}
	return opened
}

func TestSeekingGivesWhatDecodingGives(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var s Seeker
	opened, packed := 0, 0
	for range 4000 {
		c := randomChunk(t, rng)
		if checkSeeker(t, &s, &c, rng) {
			opened++
			packed += 1 - min(len(s.numbers), 1)
		}
		times, err := c.AppendTimes(nil)
		require.NoError(t, err)
		require.True(t, s.OpenTimes(&c))
		for i := 0; i < 8 && c.Rows > 1; i++ {
			at := min(times[rng.IntN(c.Rows)]+rng.Int64N(3)*rng.Int64N(20_000), c.MaxTime-1)
			want := sort.Search(c.Rows, func(i int) bool { return times[i] > at })
			row, before, after := s.Around(&c, at)
			require.Equal(t, []int64{int64(want), times[want-1], times[want]}, []int64{int64(row), before, after})
		}
	}
	require.Greater(t, packed, 400)
	require.Greater(t, opened-packed, 400)
}

func TestPackedNumbersAreAddedWithoutOverflow(t *testing.T) {
	for width := range uint(maxWidth + 1) {
		packed := appendPacked(nil, slices.Repeat([]uint64{1<<width - 1}, MaxRows), int(width))
		for _, run := range [][2]uint{{0, MaxRows}, {1, MaxRows - 1}, {3, 700}, {MaxRows - 5, 5}, {7, 0}} {
			require.Equal(t, uint64(run[1])*(1<<width-1), sumPacked(packed, run[0], run[1], width), "width %d, %v", width, run)
		}
	}
}

func FuzzSeeker(f *testing.F) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		c := randomChunk(f, rng)
		f.Add(c.Values, uint16(c.Rows))
	}
	f.Fuzz(func(t *testing.T, column []byte, rows uint16) {
		var s Seeker
		c := Chunk{Kind: Floats, Rows: max(int(rows%MaxRows), 1), Values: column, Times: column, MaxTime: 1000}
		checkSeeker(t, &s, &c, rand.New(rand.NewPCG(5, 6)))
		if s.OpenTimes(&c) {
			s.Around(&c, 500)
		}
	})
}

// BenchmarkLastValue compares the two ways to the last value of a counter's chunk.
func BenchmarkLastValue(b *testing.B) {
	rng, samples, v := rand.New(rand.NewPCG(1, 1)), make([]Sample, MaxFloatRows), 0.
	for i := range samples {
		v += float64(rng.IntN(100))
		samples[i] = Sample{T: int64(i), V: v}
	}
	chunks, err := new(Encoder).AppendChunks(nil, samples)
	require.NoError(b, err)
	b.Run("seek", func(b *testing.B) {
		var s Seeker
		for b.Loop() {
			s.OpenRising(&chunks[0])
			s.Value(MaxFloatRows - 1)
		}
	})
	b.Run("decode", func(b *testing.B) {
		var d ColumnDecoder
		for values := []float64(nil); b.Loop(); {
			values, _ = d.AppendValues(values[:0], &chunks[0])
		}
	})
}
