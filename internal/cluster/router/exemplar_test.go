package router

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

func TestAnExemplarOutsideTheBoundsIsLeftOutAndTheSampleStored(t *testing.T) {
	for reason, seconds := range map[string]int64{"retention": -now.Unix(), "future": 3600} {
		t.Run(reason, func(t *testing.T) {
			r := newRig(t)
			s := &sent{metrics: []metric{{labels.FromStrings("__name__", "m"), []float{{at(0), 1}}}}}
			in := s.request()
			in.Exemplars = []wire.RequestExemplar{{Timestamp: at(seconds)}, {Timestamp: at(seconds)}, {Timestamp: at(0)}}
			in.Series[0].ExemplarEnd = 3
			result, err := r.Append(t.Context(), r.tenant, in)
			if err != nil || result.Floats != 1 || result.Exemplars != 1 || result.Refused != 0 || result.RefusedExemplars != 2 {
				t.Fatalf("got %+v, %v; want the sample and one exemplar stored", result, err)
			}
			if want := fmt.Sprintf(`exemplar of series {__name__="m"}: sample time %s`, quorate.FormatTime(at(seconds))); !strings.HasPrefix(result.FirstExemplar, want) {
				t.Errorf("the exemplar is named %q, want it to begin with %q", result.FirstExemplar, want)
			}
			if n := testutil.ToFloat64(r.metrics.refusedExemplars.WithLabelValues(reason)); n != 2 {
				t.Errorf("%v exemplars are counted, want 2", n)
			}
		})
	}
}

// TestWhatASetRefuses takes in answers of sets, which judge by bounds that this
// node may not know yet.
func TestWhatASetRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		result    wire.BatchResult
		refused   int
		exemplars int
		first     string
	}{
		"an exemplar": {
			wire.BatchResult{Floats: 1, Exemplars: 1, Refused: 1, OutOfBounds: 1, First: wire.RefusedRow{Section: wire.SectionExemplars, Row: 1, Reason: wire.RowOutOfBounds}},
			0, 1, `exemplar of series {__name__="m"}: sample outside the time bounds`},
		"a sample and an exemplar": {
			wire.BatchResult{Exemplars: 1, Refused: 2, OutOfBounds: 1, First: wire.RefusedRow{Section: wire.SectionFloats, Reason: wire.RowConflict}},
			1, 1, "exemplars of set 7: sample outside the time bounds"},
		"a sample": {
			wire.BatchResult{Exemplars: 2, Refused: 1, OutOfBounds: 1, First: wire.RefusedRow{Section: wire.SectionFloats, Reason: wire.RowOutOfBounds}},
			1, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			s := &sent{metrics: []metric{{labels.FromStrings("__name__", "m"), []float{{at(0), 1}}}}}
			in := s.request()
			in.Exemplars = make([]wire.RequestExemplar, 2)
			in.Series[0].ExemplarEnd = 2
			q := new(request)
			q.begin(r.Router, r.tenant, in)
			p := &part{set: 7, result: &c.result}
			p.batch.Series, p.batch.ExemplarSeries = make([]wire.RowSeries, 1), make([]wire.RowSeries, 2)
			p.rows[0], p.rows[2] = []row{{wire.SectionFloats, 0, 0}}, []row{{wire.SectionExemplars, 0, 0}, {wire.SectionExemplars, 0, 1}}
			if err := p.check(); err != nil {
				t.Fatal(err)
			}
			q.account(p)
			if q.result.Refused != c.refused || q.result.RefusedExemplars != c.exemplars || !strings.HasPrefix(q.result.FirstExemplar, c.first) || (q.refused.err() != nil) != (c.refused > 0) {
				t.Errorf("got %+v and %v", q.result, q.refused.err())
			}
			c.result.Exemplars = 3
			if err := p.check(); err == nil {
				t.Error("more exemplars than were sent are stored, and nobody minds")
			}
		})
	}
}
