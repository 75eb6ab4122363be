package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/archive"
)

func TestProtocol40OnlyATimeAboveAllEarlierOnesProvesALaterUpload(t *testing.T) {
	var times roundTimes
	times.takeOver(&archive.Point{Contents: archive.Contents{Start: 50, Tails: []archive.Tail{{Time: 200}}}}, 90)
	for _, round := range []struct{ start, enough int64 }{{100, 201}, {300, 300}, {300, 301}, {250, 301}, {400, 400}} {
		require.Equal(t, round.enough, times.begin(round.start), "the round at %d", round.start)
	}
}
