package promql

import (
	"math"

	"github.com/prometheus/prometheus/model/histogram"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/util/jsonutil"
)

const boundBits = 10

// encodedBound is the bound of a bucket, in quotes. Two of a heatmap's three numbers are such bounds.
type encodedBound struct {
	bits   uint64
	length uint8
	text   [31]byte
}

// histograms writes a series that has only native histograms.
func (e *resultEncoder) histograms(of *upstream.Series) {
	s := e.stream
	s.WriteRaw(`{"metric":`)
	s.WriteVal(&of.Metric)
	b := append(s.Buffer(), `,"histograms":[`...)
	for _, p := range of.Histograms {
		b = append(e.appendHistogram(e.appendTime(b, p.T), p.H), `],`...)
	}
	s.SetBuffer(append(b[:len(b)-1], `]}`...))
}

func (e *resultEncoder) appendHistogram(b []byte, h *histogram.FloatHistogram) []byte {
	b = e.appendFloat(append(b, `{"count":`...), h.Count)
	b = e.appendFloat(append(b, `,"sum":`...), h.Sum)
	before, end := `,"buckets":[[`, `}`
	for it := h.AllBucketIterator(); it.Next(); {
		bucket := it.At()
		if bucket.Count == 0 {
			continue
		}
		rule := byte('0') // of the HTTP API, for which bounds belong to the bucket
		if bucket.LowerInclusive {
			rule++
		}
		if bucket.LowerInclusive == bucket.UpperInclusive {
			rule += 2
		}
		b = e.appendBound(append(append(b, before...), rule, ','), bucket.Lower)
		b = e.appendBound(append(b, ','), bucket.Upper)
		b = e.appendFloat(append(b, ','), bucket.Count)
		before, end = `],[`, `]]}`
	}
	return append(b, end...)
}

func (e *resultEncoder) appendFloat(b []byte, v float64) []byte {
	e.stream.SetBuffer(b)
	jsonutil.MarshalFloat(v, e.stream)
	return e.stream.Buffer()
}

func (e *resultEncoder) appendBound(b []byte, v float64) []byte {
	bits := math.Float64bits(v)
	known := &e.bounds[bits*0x9e3779b97f4a7c15>>(64-boundBits)]
	if known.bits == bits && known.length > 0 {
		return append(b, known.text[:known.length]...)
	}
	more := e.appendFloat(b, v)
	known.bits, known.length = bits, uint8(copy(known.text[:], more[len(b):]))
	return more
}
