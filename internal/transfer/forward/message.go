package forward

import (
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
)

// message is the content of one request. Each element has rows of one write, in the order of the
// log. A forwarder that restarts reads the same writes again, so an endpoint has either all of an
// element or nothing of it.
type message []prompb.WriteRequest

// samples returns the number of floats and histograms.
func (m message) samples() (n int) {
	for i := range m {
		for k := range m[i].Timeseries {
			s := &m[i].Timeseries[k]
			n += len(s.Samples) + len(s.Histograms)
		}
	}
	return n
}

// hasRuns reports whether a series has several samples in one write.
func (m message) hasRuns() bool {
	for i := range m {
		for k := range m[i].Timeseries {
			if s := &m[i].Timeseries[k]; len(s.Samples)+len(s.Histograms) > 1 {
				return true
			}
		}
	}
	return false
}

// halves splits a message, between writes if it has several. The rows keep their order. It
// returns nil for a single row.
func (m message) halves() []message {
	if len(m) > 1 {
		return []message{m[:len(m)/2], m[len(m)/2:]}
	}
	var a, b prompb.WriteRequest
	if n := len(m[0].Timeseries) + len(m[0].Metadata); n > 1 {
		left := n / 2
		a.Timeseries, b.Timeseries = divide(m[0].Timeseries, &left)
		a.Metadata, b.Metadata = divide(m[0].Metadata, &left)
		return []message{{a}, {b}}
	}
	if len(m[0].Timeseries) == 0 {
		return nil
	}
	s := &m[0].Timeseries[0]
	left := (len(s.Samples) + len(s.Histograms) + len(s.Exemplars)) / 2
	if left == 0 {
		return nil
	}
	first, second := prompb.TimeSeries{Labels: s.Labels}, prompb.TimeSeries{Labels: s.Labels}
	first.Samples, second.Samples = divide(s.Samples, &left)
	first.Histograms, second.Histograms = divide(s.Histograms, &left)
	first.Exemplars, second.Exemplars = divide(s.Exemplars, &left)
	a.Timeseries, b.Timeseries = []prompb.TimeSeries{first}, []prompb.TimeSeries{second}
	return []message{{a}, {b}}
}

// divide cuts up to *left elements off a list, and subtracts their number.
func divide[T any](list []T, left *int) (first, rest []T) {
	n := min(len(list), *left)
	*left -= n
	return list[:n], list[n:]
}

// version1 returns the body of a request of remote write 1.0.
func (m message) version1() (body, error) {
	var plain []byte
	for i := range m { // protobuf merges messages that follow each other
		start, size := len(plain), m[i].Size()
		plain = slices.Grow(plain, size)[:start+size]
		if _, err := m[i].MarshalToSizedBuffer(plain[start:]); err != nil {
			return body{}, err
		}
	}
	return body{s2.EncodeSnappy(nil, plain), "application/x-protobuf", "0.1.0"}, nil
}

// version2 returns the body of a request of remote write 2.0. It has no metadata.
func (m message) version2() (body, error) {
	symbols := writev2.NewSymbolTable()
	refs := func(of []prompb.Label) []uint32 {
		list := make([]uint32, 0, 2*len(of))
		for _, l := range of {
			list = append(list, symbols.Symbolize(l.Name), symbols.Symbolize(l.Value))
		}
		return list
	}
	var r writev2.Request
	for i := range m {
		for _, from := range m[i].Timeseries {
			to := writev2.TimeSeries{LabelsRefs: refs(from.Labels)}
			for _, s := range from.Samples {
				to.Samples = append(to.Samples, writev2.Sample{Timestamp: s.Timestamp, Value: s.Value})
			}
			for _, h := range from.Histograms {
				to.Histograms = append(to.Histograms, histogramOfVersion2(h))
			}
			for _, e := range from.Exemplars {
				to.Exemplars = append(to.Exemplars, writev2.Exemplar{LabelsRefs: refs(e.Labels), Timestamp: e.Timestamp, Value: e.Value})
			}
			r.Timeseries = append(r.Timeseries, to)
		}
	}
	r.Symbols = symbols.Symbols()
	plain, err := r.Marshal()
	return body{s2.EncodeSnappy(nil, plain), "application/x-protobuf;proto=io.prometheus.write.v2.Request", "2.0.0"}, err
}

func histogramOfVersion2(h prompb.Histogram) writev2.Histogram {
	if h.IsFloatHistogram() {
		return writev2.FromFloatHistogram(0, h.Timestamp, h.ToFloatHistogram())
	}
	return writev2.FromIntHistogram(0, h.Timestamp, h.ToIntHistogram())
}
