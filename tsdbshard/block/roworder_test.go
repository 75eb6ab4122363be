package block

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRowsAreSortedStablyByEveryByteOfTheirKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var order rowOrder
	for _, bits := range []uint32{0, 3, 0x300, 0x80000001, 0x01010101, 0xffffffff} {
		for _, n := range []int{1, 2000, 2} {
			rows, want := make([]stripeRow, n), make([]keyedRow, n)
			for i := range rows {
				rows[i].metric = random.Uint32()&bits | 0x1000
				want[i] = keyedRow{key: rows[i].metric, row: uint32(i)}
			}
			slices.SortStableFunc(want, func(a, b keyedRow) int { return cmp.Compare(a.key, b.key) })
			require.Equal(t, want, order.by(rows, func(r *stripeRow) uint32 { return r.metric }), "bits %#x", bits)
		}
	}
}
