package node

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// TestSamplesOfManyOldDaysAreStored sends one request with a fresh sample and one of
// each of many past days, as a sender does that has lain still or backfills.
func TestSamplesOfManyOldDaysAreStored(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		maxOldSets, days int
	}{
		"with room for all":  {0, 25},
		"with room for four": {8, 7},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := testserver.Settings(t.TempDir())
			s.Storage.MaxOldSets = c.maxOldSets
			n := startNode(t, s)
			now := testserver.Now()
			series := prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: "m"}}}
			for day := range c.days + 1 {
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: now.Add(-time.Duration(c.days-day) * 24 * time.Hour).UnixMilli(), Value: 1})
			}
			testwait.For(t, "the request to be stored whole", func() bool {
				status, text := n.client().Send(t, "/api/v1/write", []prompb.TimeSeries{series}, quorate.ImportHeader, "1")
				if status != http.StatusNoContent && status != http.StatusServiceUnavailable {
					t.Fatalf("an import is refused: %d %s", status, text)
				}
				if got := fmt.Sprint(n.client().Query(t, "", "m", now.UnixMilli())); got != "[map[__name__:m] 1]" {
					t.Fatalf("the fresh sample reads back as %v", got)
				}
				return status == http.StatusNoContent
			})
			want := fmt.Sprintf("[map[] %d]", c.days+1)
			if got := fmt.Sprint(n.client().Query(t, "", fmt.Sprintf("count_over_time(m[%dd])", c.days+1), now.UnixMilli())); got != want {
				t.Errorf("%v samples are read, want %s", got, want)
			}
		})
	}
}
