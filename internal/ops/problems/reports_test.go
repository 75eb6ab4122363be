package problems

import (
	"testing"
	"time"
)

func TestTheTimeThatIsLeftIsNeverOverstated(t *testing.T) {
	for left, want := range map[time.Duration]string{
		59 * time.Minute: "less than an hour", 119 * time.Minute: "an hour", 47 * time.Hour: "47 hours", 71 * time.Hour: "2 days",
	} {
		if got := days(left); got != want {
			t.Errorf("%v is %q, want %q", left, got, want)
		}
	}
}
