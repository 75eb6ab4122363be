package reader

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// A request of many times what a turn holds is stored whole, in bounded memory:
// one series with very many samples, and many series with long labels.
func TestALargeRequestIsStoredInTurns(t *testing.T) {
	const samples, series = 3 * wire.HeldLabelBytes / 48, 3 * wire.HeldLabelBytes / 1024 // three turns of each
	r := newRig(t)
	long := metric{labels: labels.FromStrings("__name__", "long")}
	for i := range int64(samples) {
		long.floats = append(long.floats, float{at(0) - samples + i, float64(i)})
	}
	metrics := []metric{long}
	text := strings.Repeat("x", 1024)
	for _, m := range manySeries(series, at(0)) {
		m.labels = labels.NewBuilder(m.labels).Set("text", text).Labels()
		metrics = append(metrics, m)
	}
	in := (&sent{metrics: metrics, broken: map[int]error{series / 2: quorate.Errorf(quorate.Invalid, "broken")}}).request()
	in.Metadata = []wire.Metadata{{Family: "long", Type: "gauge"}}
	result, err := r.Append(t.Context(), r.tenant, in)
	if want := samples + series - 1; result.Floats != want || result.Refused != 1 || quorate.KindOf(err) != quorate.Invalid {
		t.Errorf("got %+v, %v; want %d samples stored and one refused", result, err, want)
	}
	querier, err := r.Querier(t.Context(), r.tenant, 0, at(0))
	if err != nil {
		t.Fatal(err)
	}
	defer querier.Close()
	found, read := querier.Select(t.Context(), false, nil, named("long")), 0
	for found.Next() {
		for it := found.At().Iterator(nil); it.Next() != chunkenc.ValNone; {
			read++
		}
	}
	if found.Err() != nil || read != samples {
		t.Errorf("%d samples are read, %v; want %d", read, found.Err(), samples)
	}
}

// A request whose labels find no memory at the HTTP handler is to come again.
func TestLabelsWithoutMemoryAreUnavailable(t *testing.T) {
	r := newRig(t)
	full := quorate.Errorf(quorate.Unavailable, "no memory")
	s := &sent{metrics: manySeries(3, at(0)), broken: map[int]error{1: full}}
	result, err := r.Append(t.Context(), r.tenant, s.request())
	if !errors.Is(err, full) || quorate.KindOf(err) != quorate.Unavailable || result.Floats != 2 || result.Refused != 0 {
		t.Errorf("got %+v, %v; want two samples stored and the error of the third", result, err)
	}
}

// A backfill sends few series with many samples each, and they are new in their bucket.
func BenchmarkAppendRuns(b *testing.B) {
	const series, samples = 20, 1440
	r := newRig(b)
	s := &sent{metrics: make([]metric, series)}
	for i := range series * samples {
		m := &s.metrics[i/samples]
		m.floats = append(m.floats, float{at(int64(i%samples) - samples), float64(i * i % 1000)})
	}
	in, made := s.request(), uint64(0)
	for b.Loop() {
		for i := range s.metrics {
			made++
			s.metrics[i].labels, in.Series[i].Key.Lo = labels.FromStrings("__name__", fmt.Sprint("m", made)), made
		}
		if _, err := r.Append(b.Context(), r.tenant, in); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(series*samples), "ns/sample")
}
