package hashindex

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestHashIndexFindsWhatWasInserted compares the index with a map, for hashes that are
// evenly distributed, that collide, and that are all at one end.
func TestHashIndexFindsWhatWasInserted(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for says, hash := range map[string]func() uint32{
		"spread":        func() uint32 { return rng.Uint32() },
		"few hashes":    func() uint32 { return rng.Uint32N(2000) * 2_000_003 },
		"the upper end": func() uint32 { return 1<<32 - 1 - rng.Uint32N(1<<29) },
		"the lower end": func() uint32 { return rng.Uint32N(1 << 29) },
	} {
		t.Run(says, func(t *testing.T) {
			var h Index
			probe := h.Probe(1)
			_, ok := probe.Next()
			require.False(t, ok, "an empty index")
			want := map[uint32][]uint32{}
			for i := range uint32(20_000) {
				x := hash()
				h.Insert(x, i)
				want[x] = append(want[x], i)
			}
			full := h.Bytes()
			for x, numbers := range want {
				for len(numbers) > 0 && numbers[0] < 17_000 {
					h.Remove(x, numbers[0])
					numbers = numbers[1:]
				}
				want[x] = numbers
			}
			require.Less(t, h.Bytes(), full*2/3)
			for x, numbers := range want {
				var got []uint32
				probe := h.Probe(x)
				for n, ok := probe.Next(); ok; n, ok = probe.Next() {
					got = append(got, n)
				}
				slices.Sort(got)
				if !slices.Equal(numbers, got) {
					t.Fatalf("hash %x: %v, want %v", x, got, numbers)
				}
				probe = h.Probe(x + 1)
				if _, ok := probe.Next(); ok != (len(want[x+1]) > 0) {
					t.Fatalf("hash %x: found is %v", x+1, ok)
				}
			}
			t.Logf("%.1f B a number", float64(full)/20_000)
		})
	}
}
