package tsdbshard

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/block"
)

func TestALoadedTableFindsItsSeriesAndRejectsDuplicates(t *testing.T) {
	const series = 13_000 // several segments of the hash index
	nth := func(i int) (quorate.TenantID, []byte) { return quorate.TenantID(1 + i%2), dayLabels(i/100, i/2%50) }
	for _, last := range []int{series, 0, series - 1} {
		var file bytes.Buffer
		header := block.DeltaHeader{Set: testSet, Lo: 1, Hi: 2}
		w := block.NewDeltaWriter(&file, header)
		for i := range series {
			require.NoError(t, w.Define(nth(i)))
		}
		require.NoError(t, w.Define(nth(last)))
		_, err := w.Finish()
		require.NoError(t, err)
		f, err := openBytes("/block", file.Bytes())
		require.NoError(t, err)
		delta, err := block.OpenDelta(f, header)
		require.NoError(t, err)

		loaded := newTable()
		hashes, err := loaded.load(nil, delta)
		require.NoError(t, err)
		if err = loaded.indexLoaded(hashes); last < series {
			require.ErrorIs(t, err, ErrDamaged)
			continue
		}
		require.NoError(t, err)
		for i := range 3 * series { // the segments grow and split
			id, lset := nth(i)
			ref, isNew, err := loaded.define(loaded.tenant(id), lset)
			require.NoError(t, err)
			require.True(t, ref == uint32(i) && isNew == (i > series), "series %d", i)
		}
	}
}
