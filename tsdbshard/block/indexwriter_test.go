package block

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

func TestPostingsCollectedInPassesHaveTheSameBytes(t *testing.T) {
	m := newModel(t, 5, modelConfig{tenants: 3, series: 400, samples: 3, start: testStart})
	write := func(minPass int) []byte {
		var b bytes.Buffer
		w := NewCanonicalWriterOf(quorate.NewestFormat, &b, testCanonical)
		w.index.minPass = minPass
		for _, s := range m.series {
			require.NoError(t, w.Series(s.tenant, s.canonical, s.chunks, s.exemplars))
		}
		_, err := w.Finish()
		require.NoError(t, err)
		return b.Bytes()
	}
	require.Equal(t, write(minPassPostings), write(1))
}

func TestVerifyFindsPostingsThatSwapTwoSeries(t *testing.T) {
	var b bytes.Buffer
	w := NewCanonicalWriterOf(quorate.OldestFormat, &b, testCanonical)
	for _, labels := range []string{"\x01a\x01x\x01b\x01x", "\x01a\x01y\x01b\x01y"} {
		require.NoError(t, w.Series(1, []byte(labels), nil, nil))
	}
	w.endTenant()
	w.index.postings = newBlobWriter(w.f, pagePostings, postingsTarget)
	for pair, series := range []uint32{0, 1, 1, 0} {
		w.index.postings.add(uint32(pair), appendPiece(nil, []uint32{series}))
	}
	w.index.flush()
	require.NoError(t, w.f.finish(&w.header, &Summary{Series: 2, Tenants: 1}, w.tenants[0].append(nil, 0)))
	_, err := Verify(t.Context(), fileOf(b.Bytes()), int64(b.Len()))
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, "postings of pair 2 do not match")
}
