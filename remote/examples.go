package remote

import (
	"bytes"
	"math/bits"

	"github.com/quorate/quorate/internal/tenant/haclaim"
)

// HA deduplication checks the configuration of senders by examples: the metric up, which stands for
// a target, and a sample of the other series.

const (
	// sampledSeries is about the most series that are sampled from a part.
	sampledSeries = 16
	// keepExamples is the capacity that a pooled request keeps.
	keepExamples = 1024
)

// exampleMask returns the bits that are zero in the key of a sampled series. A choice by key picks
// the same series in each scrape.
func exampleMask(series int) uint64 { return 1<<bits.Len(uint(series/sampledSeries)) - 1 }

// addExample completes an example and adds it, unless its series has no valid sample time.
func (s *screen) addExample(x haclaim.Example) {
	x.Claim, x.Key = int(s.claims.of[x.Series]), s.Series[x.Series].Key.Hi
	s.eachTime(x.Series, func(t int64) { x.Time = max(x.Time, t) })
	if x.Time > 0 && !s.outOfBounds(x.Time) {
		s.claims.Examples = append(s.claims.Examples, x)
	}
}

// checkResource takes the position of a target_info with both HA labels. It adds a series of the same
// resource that lacks them as an example. OTLP translators put target_info beside these series, and
// repeat it for each of its samples.
func (s *screen) checkResource(info int) {
	for _, step := range []int{-1, 1} {
		i := info
		for 0 <= i && i < len(s.Series) && s.Series[i].Key == s.Series[info].Key {
			i += step
		}
		if 0 <= i && i < len(s.Series) && s.claims.of[i] == unclaimed && s.sameTarget(i, info) {
			s.addExample(haclaim.Example{Series: i, Traits: s.factOf(i).traits, InfoClaimed: true})
			return
		}
	}
}

// sameTarget reports whether two series have the same job and instance.
func (q *request) sameTarget(i, j int) bool {
	a, errA := q.labelPairs(nil, q.messages[i])
	b, errB := q.labelPairs(nil, q.messages[j])
	same := func(name string) bool { return bytes.Equal(labelValue(a, name), labelValue(b, name)) }
	return errA == nil && errB == nil && same("job") && same("instance")
}

// labelsOnDemand implements haclaim.LabelSource.
type labelsOnDemand struct{ q *request }

// Stored implements haclaim.LabelSource.
func (l labelsOnDemand) Stored(series int) []byte {
	canonical, err := l.q.canonicalLabels(nil, l.q.messages[series])
	if err != nil {
		return nil // the Appender rejects the series
	}
	return canonical
}
