package usage

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDenialsLastForTwoOfTheSendersIntervals(t *testing.T) {
	var d Denials
	start := time.Unix(1_700_000_000, 0)
	for i := range 3 {
		for _, status := range []int{204, 400, 401, 503} {
			d.Note(start.Add(time.Duration(i)*time.Minute), fmt.Sprint("192.0.2.1:", 5000+i), status)
		}
	}
	last, until := start.Add(2*time.Minute), start.Add(5*time.Minute)
	require.Equal(t, []Denial{{netip.MustParseAddr("192.0.2.1"), 401, 3, start, last}}, d.List(until))
	require.Empty(t, d.List(until.Add(time.Second)))
}

func TestDenialsOfAnyNumberOfClientsTakeLittleMemory(t *testing.T) {
	var d Denials
	now := time.Unix(1_700_000_000, 0)
	for i := range 1000 {
		d.Note(now, fmt.Sprintf("[2001:db8::%x]:80", i), 403)
	}
	require.Len(t, d.runs, maxDeniedClients+1)
	now = now.Add(time.Hour)
	d.Note(now, "192.0.2.1:80", 403)
	require.Len(t, d.runs, 1)
	require.Equal(t, "192.0.2.1", d.List(now)[0].Client.String())
}
