package benchmarks

import (
	"encoding/binary"
	"math"

	"github.com/klauspost/compress/s2"
)

// Protocol is a version of remote write.
type Protocol string

const (
	// RemoteWrite1 is prometheus.WriteRequest: each series with its labels in full.
	RemoteWrite1 Protocol = "1.0"
	// RemoteWrite2 is io.prometheus.write.v2.Request: labels as references
	// into a table of symbols.
	RemoteWrite2 Protocol = "2.0"
)

// contentType is the request header that names the message.
func (p Protocol) contentType() string {
	if p == RemoteWrite2 {
		return "application/x-protobuf;proto=io.prometheus.write.v2.Request"
	}
	return "application/x-protobuf"
}

// versionHeader is the value of X-Prometheus-Remote-Write-Version.
func (p Protocol) versionHeader() string {
	if p == RemoteWrite2 {
		return "2.0.0"
	}
	return "0.1.0"
}

// body is one request, ready to be sent.
type body struct {
	compressed []byte
	samples    int
	histograms int // those of the samples that are native histograms
	rawBytes   int // before compression
}

// stream makes the requests of one range of series, round after round. The
// messages equal, byte for byte, what Prometheus' own generated code makes of the
// same content. They are written by hand because labels need to be encoded once
// only: 0.16 µs a sample, compression included (BenchmarkEncode). It is not safe
// for concurrent use.
type stream struct {
	w           *Workload
	protocol    Protocol
	first, last int
	values      *values

	// symbols is the encoded symbol table of RemoteWrite2. labels holds each
	// series' encoded labels, or references to them, one after the other;
	// labelsEnd says where each ends.
	symbols, labels []byte
	labelsEnd       []int
	// replaced is the sum of the generations of the targets that labels has.
	replaced int

	*buffers
}

// buffers hold the request that is being made. The streams of a connection
// share them: for a million series, their own would take 750 MB.
type buffers struct {
	sample          [127]byte
	raw, compressed []byte
}

// newStream encodes the labels of the series from first up to last.
func newStream(w *Workload, protocol Protocol, first, last int, shared *buffers) *stream {
	s := &stream{w: w, protocol: protocol, first: first, last: last, values: newValues(w, first, last), buffers: shared}
	s.encodeSeries()
	return s
}

// encodeSeries encodes the labels that the series have in the present round.
func (s *stream) encodeSeries() {
	s.symbols, s.labels, s.labelsEnd = s.symbols[:0], s.labels[:0], s.labelsEnd[:0]
	if s.protocol == RemoteWrite2 {
		s.encodeReferences()
	} else {
		s.encodeLabels()
	}
}

// next returns the request of the next round. Its bytes are valid until the
// next call on a stream with the same buffers.
func (s *stream) next() body {
	if replaced := s.w.replaced(s.first, s.last, s.values.round); replaced != s.replaced {
		s.replaced = replaced
		s.encodeSeries()
	}
	s.raw = append(s.raw[:0], s.symbols...)
	start := 0
	for k, end := range s.labelsEnd {
		s.appendSeries(s.labels[start:end], s.first+k)
		start = end
	}
	s.values.next()
	if n := s2.MaxEncodedLen(len(s.raw)); cap(s.compressed) < n {
		s.compressed = make([]byte, n)
	}
	return body{
		compressed: s2.EncodeSnappy(s.compressed[:cap(s.compressed)], s.raw),
		samples:    s.last - s.first,
		histograms: len(s.values.histograms),
		rawBytes:   len(s.raw),
	}
}

// Field tags: number<<3 | wire type.
const (
	v1RequestSeries    = 1<<3 | 2
	v1SeriesLabels     = 1<<3 | 2
	v1SeriesSamples    = 2<<3 | 2
	v1SeriesHistograms = 4<<3 | 2
	v1LabelName        = 1<<3 | 2
	v1LabelValue       = 2<<3 | 2

	v2RequestSymbols   = 4<<3 | 2
	v2RequestSeries    = 5<<3 | 2
	v2SeriesRefs       = 1<<3 | 2
	v2SeriesSamples    = 2<<3 | 2
	v2SeriesHistograms = 3<<3 | 2
	v2SeriesMetadata   = 5<<3 | 2

	sampleValue     = 1<<3 | 1
	sampleTimestamp = 2 << 3 // a varint, wire type 0
)

// encodeLabels encodes each series' labels as RemoteWrite1 has them.
func (s *stream) encodeLabels() {
	var pair []byte
	for labels := range s.w.labelsIn(s.first, s.last, s.values.round) {
		for _, l := range labels {
			pair = appendField(pair[:0], v1LabelName, l.Name)
			pair = appendField(pair, v1LabelValue, l.Value)
			s.labels = appendField(s.labels, v1SeriesLabels, pair)
		}
		s.labelsEnd = append(s.labelsEnd, len(s.labels))
	}
}

// encodeReferences encodes the symbol table and each series' references into it
// as RemoteWrite2 has them.
func (s *stream) encodeReferences() {
	var refs []byte
	table := map[string]uint64{}
	symbol := func(text string) uint64 {
		ref, known := table[text]
		if !known {
			ref = uint64(len(table))
			table[text] = ref
			s.symbols = appendField(s.symbols, v2RequestSymbols, text)
		}
		return ref
	}
	symbol("") // the first symbol is empty by the specification
	for labels := range s.w.labelsIn(s.first, s.last, s.values.round) {
		refs = refs[:0]
		for _, l := range labels {
			refs = binary.AppendUvarint(refs, symbol(l.Name))
			refs = binary.AppendUvarint(refs, symbol(l.Value))
		}
		s.labels = appendField(s.labels, v2SeriesRefs, refs)
		s.labelsEnd = append(s.labelsEnd, len(s.labels))
	}
}

// appendFloat appends the message of a float sample to dst. As in all of proto3, a
// zero is not written.
func appendFloat(dst []byte, v float64, timestamp int64) []byte {
	if v != 0 {
		dst = append(dst, sampleValue)
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
	}
	dst = append(dst, sampleTimestamp)
	return binary.AppendUvarint(dst, uint64(timestamp))
}

// appendSeries appends series i with its sample to the request. The sample is
// shorter than 128 bytes, so that its length takes one byte.
func (s *stream) appendSeries(labels []byte, i int) {
	requestField, sampleField, histogramField := byte(v1RequestSeries), byte(v1SeriesSamples), byte(v1SeriesHistograms)
	size := len(labels) + 2
	if s.protocol == RemoteWrite2 {
		requestField, sampleField, histogramField = v2RequestSeries, v2SeriesSamples, v2SeriesHistograms
		size += 2
	}
	sample, timestamp := s.sample[:0], s.w.Timestamp(i, s.values.round)
	if s.w.metric(i).kind == nativeHistogram {
		sample, sampleField = s.values.histograms[i].appendTo(sample, timestamp), histogramField
	} else {
		sample = appendFloat(sample, s.values.at(i), timestamp)
	}
	raw := append(s.raw, requestField)
	raw = binary.AppendUvarint(raw, uint64(size+len(sample)))
	raw = append(raw, labels...)
	raw = append(raw, sampleField, byte(len(sample)))
	raw = append(raw, sample...)
	if s.protocol == RemoteWrite2 {
		raw = append(raw, v2SeriesMetadata, 0) // empty, but not nullable in Prometheus' own message
	}
	s.raw = raw
}

func appendField[T string | []byte](dst []byte, tag byte, text T) []byte {
	dst = append(dst, tag)
	dst = binary.AppendUvarint(dst, uint64(len(text)))
	return append(dst, text...)
}
