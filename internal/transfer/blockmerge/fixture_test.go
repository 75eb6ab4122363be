package blockmerge

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

func TestMain(m *testing.M) {
	testwait.TempInMemory()
	m.Run()
}

const (
	second   = int64(1000)
	minute   = 60 * second
	hour     = 60 * minute
	midnight = 20_000 * Day
)

type point = testblocks.Point

// scrapes returns a point each minute of a span whose value is its time, as for a counter.
func scrapes(from, to int64) (points []point) {
	for t := from; t < to; t += minute {
		points = append(points, point{T: t, V: float64(t / second)})
	}
	return points
}

func planOf(t testing.TB, dir string, o Options) *Plan {
	t.Helper()
	if o.Span == (Span{}) {
		o.Span = Span{0, 2 * midnight}
	}
	blocks, err := tsdbblock.ListDirectory(t.Context(), dir, "", slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	plan, err := NewPlan(t.Context(), blocks, &o)
	require.NoError(t, err)
	return plan
}

// readPlan returns the floats of all parts by series.
func readPlan(t *testing.T, plan *Plan) map[string][]point {
	t.Helper()
	all := map[string][]point{}
	for _, p := range plan.Parts {
		r := p.Reader(tsdbblock.OpenInPlace)
		require.NoError(t, r.Each(t.Context(), 0, func(s *Series) error {
			all[s.Labels.String()] = append(all[s.Labels.String()], pointsOf(s, p.Span)...)
			return nil
		}))
		require.NoError(t, r.Close())
	}
	return all
}

func pointsOf(s *Series, span Span) (points []point) {
	for _, run := range s.Runs {
		for it := run.Iterator(nil); it.Next() != chunkenc.ValNone; {
			if t, v := it.At(); span.has(t) {
				points = append(points, point{T: t, V: v})
			}
		}
	}
	return points
}

func asSamples(points []point) (samples []sample) {
	for _, p := range points {
		samples = append(samples, sample{t: p.T, v: p.V})
	}
	return samples
}

// increaseOf adds up the increases of a counter as PromQL does.
func increaseOf(samples []sample) (increase float64, resets int) {
	samples = slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.isStale() })
	for n := 1; n < len(samples); n++ {
		increase += samples[n].v - samples[n-1].v
		if samples[n].v < samples[n-1].v {
			increase, resets = increase+samples[n-1].v, resets+1
		}
	}
	return increase, resets
}
