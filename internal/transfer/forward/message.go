package forward

import (
	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/transfer/writeproto"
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
func (m message) version1() body {
	var plain []byte
	for i := range m {
		plain = writeproto.AppendRequest(plain, &m[i])
	}
	return body{s2.EncodeSnappy(nil, plain), "application/x-protobuf", "0.1.0"}
}

// version2 returns the body of a request of remote write 2.0. It has no metadata.
func (m message) version2() body {
	var r writeproto.RequestV2
	var builder labels.ScratchBuilder
	r.Reset()
	for i := range m {
		for _, series := range m[i].Timeseries {
			r.Series(series.ToLabels(&builder, nil))
			for _, s := range series.Samples {
				r.Float(0, s.Timestamp, s.Value)
			}
			for _, h := range series.Histograms {
				r.Histogram(0, h)
			}
			for _, e := range series.Exemplars {
				r.Exemplar(e.ToExemplar(&builder, nil).Labels, e.Timestamp, e.Value)
			}
		}
	}
	return body{s2.EncodeSnappy(nil, r.Finish()), "application/x-protobuf;proto=io.prometheus.write.v2.Request", "2.0.0"}
}
