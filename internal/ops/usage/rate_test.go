package usage

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

func TestARateDoesNotDependOnTheMomentOfAsking(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, interval := range []int{1, 7, 15, 30, 60, 120, 300} { // seconds
		var c counter
		now := time.Unix(1_700_000_000, 0)
		for second := range 3600 {
			if second%interval == 0 {
				c.add(now.Add(time.Duration(random.IntN(200))*time.Millisecond), float64(100*interval))
			}
			now = now.Add(time.Second)
			if rate := c.read(now).PerSecond; second > 2*interval+20 && math.Abs(rate-100) > 5 {
				t.Fatalf("a sender every %d s has the rate %v after %d s, want 100", interval, rate, second)
			}
		}
		if a := c.read(now.Add(time.Duration(2*interval+60) * time.Second)); a.PerSecond != 0 || a.Total < 360_000 {
			t.Errorf("a sender every %d s that has stopped: %+v", interval, a)
		}
	}
}

func TestARateSurvivesAClockThatIsSetBack(t *testing.T) {
	var c counter
	now := time.Unix(1_700_000_000, 0)
	c.add(now.Add(time.Hour), 5)
	c.add(now, 60)
	if got := c.read(now); got != (Amount{65, 1}) {
		t.Errorf("%+v", got)
	}
}
