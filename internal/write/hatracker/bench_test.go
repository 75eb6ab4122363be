package hatracker

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/write/haclaim"
)

// BenchmarkAHealthyPair judges one scrape of 10,000 series from each server.
func BenchmarkAHealthyPair(b *testing.B) {
	s := newSite(b)
	var requests []*haclaim.Request
	for _, server := range []string{"a", "b"} {
		r, labels := requestOf(server, "m"), [][]byte(nil)
		r.Series, r.LabelsOf = nil, func(i int) ([]byte, error) { return labels[i], nil }
		for i := range 10_000 {
			one := requestOf(server, fmt.Sprintf("m%d@host-%d", i%100, i/100), 0)
			canonical, _ := one.LabelsOf(0)
			one.Series[0].Position = i
			r.Series, labels = append(r.Series, one.Series[0]), append(labels, canonical)
		}
		requests = append(requests, r)
	}
	for b.Loop() {
		for _, r := range requests {
			s.now += step / 2
			for i := range r.Series {
				r.Series[i].Samples[0] = haclaim.Sample{Time: origin + s.now}
			}
			require.NoError(b, s.Decide(b.Context(), r))
		}
	}
}
