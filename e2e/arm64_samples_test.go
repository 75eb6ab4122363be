//go:build arm64emu

package e2e

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/testing/testhistograms"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

const (
	floatMetric, histogramMetric = "awkward_float", "awkward_histogram"
	// A float series has enough samples for several chunks, and so for their summaries.
	floatSamples, histogramSamples = 5000, 300
	histogramSeries                = 24
	exemplarEvery                  = 499
)

// edgeFloats are values that processors convert or compute with differently.
func edgeFloats() []float64 {
	return []float64{
		math.NaN(), math.Float64frombits(value.StaleNaN), math.Float64frombits(0xfff8000000000000), math.Float64frombits(0x7ff4000000abcdef),
		math.Inf(1), math.Inf(-1), 0, math.Copysign(0, -1), math.MaxFloat64, -math.MaxFloat64, math.SmallestNonzeroFloat64, 0x1p-1022,
		0x1p51, 0x1p53 + 2, 0x1p63 - 1024, 0x1p63, -0x1p63, -0x1p63 - 2048, 0x1p64, 1e300, 0.1, 0.30000000000000004,
	}
}

// floatKinds returns sources of values by name. They reach each encoding of a column.
func floatKinds(rng *rand.Rand) map[string]func(i int) float64 {
	edges := edgeFloats()
	kinds := map[string]func(int) float64{
		"counter":       func(i int) float64 { return float64(i % 1700 * 37) },
		"large counter": func(i int) float64 { return 0x1p63 + float64(i-floatSamples/2)*2048 },
		"added tenths":  func(i int) float64 { return float64(i) * 0.1 },
		"normal":        func(int) float64 { return rng.NormFloat64() },
		"cancelling":    func(int) float64 { return math.Ldexp(rng.NormFloat64(), rng.IntN(200)-100) },
		"subnormal":     func(int) float64 { return math.Float64frombits(rng.Uint64N(1 << 30)) },
		"any bits":      func(int) float64 { return math.Float64frombits(rng.Uint64()) },
		"edges":         func(int) float64 { return edges[rng.IntN(len(edges))] },
	}
	for digits := range 16 {
		kinds[fmt.Sprint("decimals of ", digits)] = func(int) float64 { return float64(rng.Int64N(2e7)-1e7) / math.Pow10(digits) }
	}
	for _, edge := range edges {
		kinds[fmt.Sprintf("always %016x", math.Float64bits(edge))] = func(int) float64 { return edge }
		for _, divisor := range []float64{1, 100} {
			kinds[fmt.Sprintf("seldom %016x in 1/%v", math.Float64bits(edge), divisor)] = func(i int) float64 {
				if i%97 == 5 {
					return edge
				}
				return float64(rng.IntN(1e5)) / divisor
			}
		}
	}
	return kinds
}

// awkwardDay is the samples of one day.
type awkwardDay struct {
	start  time.Time
	series []awkwardSeries
}

type awkwardSeries struct {
	labels    labels.Labels
	samples   []chunk.Sample
	exemplars map[int]float64 // by the index of their sample
}

func newAwkwardDay(t *testing.T, start time.Time) awkwardDay {
	t.Helper()
	d, rng := awkwardDay{start: start}, rand.New(rand.NewPCG(testsize.Seed(t, 64), 0))
	first, edges := start.UnixMilli()+1000, edgeFloats()
	kinds := floatKinds(rng)
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		s := awkwardSeries{labels: labels.FromStrings("__name__", floatMetric, "kind", name), exemplars: map[int]float64{}}
		for i := range floatSamples {
			s.samples = append(s.samples, chunk.Sample{T: first + int64(i)*15_000 + rng.Int64N(3), V: kinds[name](i)})
			if i%exemplarEvery == 0 {
				s.exemplars[i] = edges[rng.IntN(len(edges))]
			}
		}
		d.series = append(d.series, s)
	}
	for i := range histogramSeries {
		d.series = append(d.series, awkwardSeries{
			labels:  labels.FromStrings("__name__", histogramMetric, "kind", strconv.Itoa(i)),
			samples: testhistograms.Any(rng).Series(rng, first, 60_000, histogramSamples),
		})
	}
	return d
}

func (d awkwardDay) count() (samples int) {
	for _, s := range d.series {
		samples += len(s.samples)
	}
	return samples
}

// send writes one of several parts of each series. The parts take turns, in runs of 100 samples.
func (d awkwardDay) send(t *testing.T, to *server, part, parts int) {
	t.Helper()
	for _, s := range d.series {
		series := prompb.TimeSeries{Labels: prompb.FromLabels(s.labels, nil)}
		for i, sample := range s.samples {
			if i/100%parts != part {
				continue
			}
			switch {
			case sample.H != nil:
				series.Histograms = append(series.Histograms, prompb.FromIntHistogram(sample.T, sample.H))
			case sample.FH != nil:
				series.Histograms = append(series.Histograms, prompb.FromFloatHistogram(sample.T, sample.FH))
			default:
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: sample.T, XXX_unrecognized: doubleField(1, sample.V)})
			}
			if v, ok := s.exemplars[i]; ok {
				trace := []prompb.Label{{Name: "trace_id", Value: strconv.Itoa(i)}}
				series.Exemplars = append(series.Exemplars, prompb.Exemplar{Labels: trace, Timestamp: sample.T, XXX_unrecognized: doubleField(2, v)})
			}
		}
		body := write1(t, series)
		testwait.Until(t, "a write to "+to.name(), func() error {
			status, text := sendAs(t.Context(), http.MethodPost, to.url("/api/v1/write"), "", body)
			if status == http.StatusServiceUnavailable { // the day's sets are being created
				return errors.New(text)
			}
			if status != http.StatusNoContent {
				t.Fatalf("write %v: %d %s", s.labels, status, text)
			}
			return nil
		})
	}
}

// doubleField encodes a field of protobuf. Prometheus' encoder would leave out -0.
func doubleField(number byte, v float64) []byte {
	return binary.LittleEndian.AppendUint64([]byte{number<<3 | 1}, math.Float64bits(v))
}

func (d awkwardDay) samples() seriesSamples {
	all := seriesSamples{}
	for _, s := range d.series {
		name := s.labels.String()
		for _, sample := range s.samples {
			all[name] = append(all[name], exactText(sample))
		}
	}
	return all
}

// readSamples reads the day by remote read.
func (d awkwardDay) readSamples(t *testing.T, from *server) seriesSamples {
	t.Helper()
	all, matcher := seriesSamples{}, labels.MustNewMatcher(labels.MatchRegexp, labels.MetricName, ".+")
	set := remoteRead(t, from.url(""), "", prompb.ReadRequest_STREAMED_XOR_CHUNKS, d.start.UnixMilli(), d.start.AddDate(0, 0, 1).UnixMilli(), matcher)
	for set.Next() {
		name, it := set.At().Labels().String(), set.At().Iterator(nil)
		for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
			var s chunk.Sample
			switch kind {
			case chunkenc.ValHistogram:
				s.T, s.H = it.AtHistogram(nil)
			case chunkenc.ValFloatHistogram:
				s.T, s.FH = it.AtFloatHistogram(nil)
			default:
				s.T, s.V = it.At()
			}
			all[name] = append(all[name], exactText(s))
		}
		if err := it.Err(); err != nil {
			t.Fatal(err)
		}
	}
	if err := set.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// exactText shows all bits of a sample, except the empty buckets and reset hints that chunks change.
func exactText(s chunk.Sample) string {
	switch {
	case s.H != nil && value.IsStaleNaN(s.H.Sum), s.FH != nil && value.IsStaleNaN(s.FH.Sum):
		return fmt.Sprint(s.T, " stale histogram")
	case s.H != nil:
		h := s.H.Copy().Compact(0)
		h.CounterResetHint = histogram.UnknownCounterReset
		return fmt.Sprintf("%d %016x %v", s.T, math.Float64bits(h.Sum), *h)
	case s.FH != nil:
		h := s.FH.Copy().Compact(0)
		h.CounterResetHint = histogram.UnknownCounterReset
		return fmt.Sprintf("%d %016x float %v", s.T, math.Float64bits(h.Sum), *h)
	}
	return fmt.Sprintf("%d %016x", s.T, math.Float64bits(s.V))
}

// exemplars returns the exemplars as "trace value", by the kind of their series.
func (d awkwardDay) exemplars() seriesSamples {
	all := seriesSamples{}
	for _, s := range d.series {
		kind := s.labels.Get("kind")
		for _, i := range slices.Sorted(maps.Keys(s.exemplars)) {
			all[kind] = append(all[kind], fmt.Sprint(i, " ", s.exemplars[i]))
		}
	}
	return all
}

func (d awkwardDay) readExemplars(t *testing.T, from *server) seriesSamples {
	t.Helper()
	query := params("query", floatMetric, "start", fmt.Sprint(d.start.Unix()), "end", fmt.Sprint(d.start.AddDate(0, 0, 1).Unix()))
	status, body := get(t, from.url(""), "/api/v1/query_exemplars", query)
	var found struct {
		Data []struct {
			SeriesLabels map[string]string
			Exemplars    []struct {
				Labels map[string]string
				Value  string
			}
		}
	}
	if err := json.Unmarshal(body, &found); err != nil || status != http.StatusOK {
		t.Fatalf("exemplars: %d %.500s", status, body)
	}
	all := seriesSamples{}
	for _, s := range found.Data {
		kind := s.SeriesLabels["kind"]
		for _, e := range s.Exemplars {
			v, err := strconv.ParseFloat(e.Value, 64)
			if err != nil {
				t.Fatal(err)
			}
			all[kind] = append(all[kind], fmt.Sprint(e.Labels["trace_id"], " ", v))
		}
	}
	return all
}
