package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// The other tests run at noon. Here the clock passes midnight by itself, beside a sender and a reader.
func TestEveryRequestIsAnsweredAcrossMidnight(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	midnight := clock.Now().Truncate(day).Add(day)
	clock.Move(midnight.Add(-10 * time.Minute).Sub(clock.Now()))
	s := testserver.Settings(t.TempDir())
	n, rounds := startNodeAt(t, s, clock.Now), 0
	var last time.Time
	round := func() {
		if now := clock.Now().Truncate(time.Millisecond); now.After(last) {
			write(t, n, "", now, fourJobs...)
			last, rounds = now, rounds+1
		}
		got := n.client().Query(t, "", "sum(count_over_time(m[1h]))", last.UnixMilli())
		require.Equal(t, []string{fmt.Sprint("map[] ", rounds*len(fourJobs))}, got, "at %v", last)
	}
	round()
	clock.Move(midnight.Add(-2 * time.Second).Sub(clock.Now()))
	testwait.For(t, "midnight to pass", func() bool {
		round()
		return last.After(midnight.Add(time.Second))
	})
	require.NoError(t, n.ready())

	n.client().Seal(t, midnight.Add(-time.Hour), nil)
	round()
	require.NoError(t, n.Close())
	n = startNodeAt(t, s, clock.Now)
	round()
}
