package tombstone

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestOfFindsWhatAWalkFinds(t *testing.T) {
	const refs = 24
	rapid.Check(t, func(t *rapid.T) {
		var l List
		index := uint64(1)
		for range rapid.IntRange(1, 70).Draw(t, "tombstones") {
			index += rapid.Uint64Range(0, 2).Draw(t, "step")
			first := rapid.Uint32Range(0, refs).Draw(t, "first")
			l = l.With(&Tombstone{Index: index, Series: Runs{{first, first + rapid.Uint32Range(1, 3).Draw(t, "series")}}})
			if rapid.IntRange(0, 20).Draw(t, "flush") == 7 {
				l = l.After(rapid.Uint64Range(0, index).Draw(t, "after"))
			}
		}
		selection := slices.DeleteFunc(slices.Clone(l), func(*Tombstone) bool { return rapid.Bool().Draw(t, "left out") })
		for _, part := range []List{l, l.Until(index / 2), l.After(index / 2), selection} {
			for ref := range uint32(refs) {
				want := slices.DeleteFunc(slices.Clone(part), func(o *Tombstone) bool { return !o.Series.has(ref) })
				require.True(t, slices.Equal(want, part.Of(ref)), "ref %d", ref)
			}
		}
	})
}

func BenchmarkOf(b *testing.B) {
	for _, n := range []uint32{1, 100, 1000, 10_000} {
		var l List
		for i := range n {
			l = l.With(&Tombstone{Index: uint64(i), Series: Runs{{7 * i, 7*i + 1}}})
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for ref := uint32(0); b.Loop(); ref++ {
				l.Of(ref % 70_000)
			}
		})
	}
}
