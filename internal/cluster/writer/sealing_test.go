package writer

import (
	"testing"
	"time"

	"github.com/quorate/quorate"
)

// Requests wait for a seal together, and for the next one anew.
func TestThePatienceWithASealIsThatOfAllRequests(t *testing.T) {
	var w sealWaits
	clock := now
	for _, step := range []struct {
		after  time.Duration
		bucket quorate.BucketID
		want   bool
	}{
		{0, 1, false},
		{sealPatience / 2, 1, false},
		{sealPatience / 2, 1, true},
		{0, 2, false},
		{sealMemory, 1, true},
		{sealMemory + 1, 1, false},
	} {
		clock = clock.Add(step.after)
		if got := w.tooLong(step.bucket, clock); got != step.want {
			t.Errorf("%v later, requests have waited too long for bucket %d: %v", step.after, step.bucket, got)
		}
	}
	if len(w.buckets) != 1 {
		t.Errorf("%d buckets are noted, of which one is waited for", len(w.buckets))
	}
}
