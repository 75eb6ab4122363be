package promql

import (
	"bytes"
	"math"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// floatSample is a sample of a series.
type floatSample struct {
	chunks.Sample
	at    int64
	value float64
}

func (s floatSample) T() int64                 { return s.at }
func (s floatSample) ST() int64                { return 0 }
func (s floatSample) F() float64               { return s.value }
func (s floatSample) Type() chunkenc.ValueType { return chunkenc.ValFloat }

func TestSampledAnswersHaveTheBytesOfUpstreams(t *testing.T) {
	floats := []chunks.Sample{}
	for i, f := range []float64{0, math.Copysign(0, -1), 1, -1.5, math.Inf(1), math.NaN(), math.Float64frombits(value.StaleNaN), math.MaxFloat64} {
		floats = append(floats, floatSample{at: int64(i)*1000 - 1000, value: f})
	}
	for at := range int64(10_000) { // for several pieces
		floats = append(floats, floatSample{at: 1e6 + at, value: float64(at)})
	}
	series := []storage.Series{
		storage.NewListSeries(labels.FromStrings("__name__", "odd", "empty.ish", "ü"), floats),
		storage.NewListSeries(labels.EmptyLabels(), nil),
	}
	upstream, _, err := remote.ToQueryResult(&listedSeries{SeriesSet: storage.EmptySeriesSet(), list: series}, 0)
	if err != nil {
		t.Fatal(err)
	}
	want, err := (&prompb.ReadResponse{Results: []*prompb.QueryResult{upstream, {}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	answer := sampledAnswer{limit: 1e6, reserve: func(int) error { return nil }}
	for _, list := range [][]storage.Series{series, nil} {
		if err := answer.add(t.Context(), &listedSeries{SeriesSet: storage.EmptySeriesSet(), list: list}); err != nil {
			t.Fatal(err)
		}
	}
	var sent bytes.Buffer
	answer.send(&sent)
	if got, err := snappy.DecodeStrict(nil, sent.Bytes()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the answer is\n%.500x, upstream's is\n%.500x: %v", got, want, err)
	}
}

type listedSeries struct {
	storage.SeriesSet
	list []storage.Series
	at   storage.Series
}

func (s *listedSeries) Next() bool {
	if len(s.list) == 0 {
		return false
	}
	s.at, s.list = s.list[0], s.list[1:]
	return true
}

func (s *listedSeries) At() storage.Series { return s.at }
