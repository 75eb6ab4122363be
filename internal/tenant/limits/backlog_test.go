package limits

import (
	"testing"
	"time"

	"github.com/quorate/quorate"
)

// A sender with half an hour of backlog retries a 503 and drops a 429, as Prometheus does. The limit is 100 a second.
func TestABacklogIsKeptOnlyIfItsSenderCanCatchUp(t *testing.T) {
	for perSecond, wantLoss := range map[int]bool{50: false, 85: false, 110: true} {
		now := time.Unix(1_700_000_000, 0)
		r, l := NewRates(func() time.Time { return now }), &Limits{IngestionRate: 100}
		next, lost := now.Add(-30*time.Minute), false
		for range 4 * 3600 {
			for now = now.Add(time.Second); next.Before(now); next = next.Add(time.Second) {
				_, err := r.Early("t", l, 1000)
				if err == nil {
					r.NoteAge("t", now.Sub(next))
					err = r.Take("t", l, perSecond, 1000)
				}
				if err != nil && quorate.KindOf(err) == quorate.Unavailable {
					break
				}
				lost = lost || err != nil
			}
		}
		if lost != wantLoss || next.Before(now) {
			t.Errorf("%d a second: samples lost: %t; %v behind at the end", perSecond, lost, now.Sub(next))
		}
	}
}
