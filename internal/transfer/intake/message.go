package intake

import (
	"encoding/binary"
	"math"

	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"google.golang.org/protobuf/encoding/protowire"
)

// The tags of the fields of prometheus.WriteRequest and of the messages in it.
const (
	fieldSeries    = 1<<3 | byte(protowire.BytesType)
	fieldMetadata  = 3<<3 | byte(protowire.BytesType)
	fieldLabels    = 1<<3 | byte(protowire.BytesType)
	fieldSamples   = 2<<3 | byte(protowire.BytesType)
	fieldExemplars = 3<<3 | byte(protowire.BytesType)

	fieldHistograms = 4<<3 | byte(protowire.BytesType)

	fieldLabelName  = 1<<3 | byte(protowire.BytesType)
	fieldLabelValue = 2<<3 | byte(protowire.BytesType)

	fieldSampleValue = 1<<3 | byte(protowire.Fixed64Type)
	fieldSampleTime  = 2<<3 | byte(protowire.VarintType)
)

// sample is a value at a time in milliseconds.
type sample struct {
	at    int64
	value float64
}

// maxSampleBytes is the maximum length of an encoded sample.
const maxSampleBytes = 2 + 9 + 1 + binary.MaxVarintLen64

func appendSample(to []byte, s sample) []byte {
	to = append(to, fieldSamples, byte(10+protowire.SizeVarint(uint64(s.at))), fieldSampleValue)
	to = binary.LittleEndian.AppendUint64(to, math.Float64bits(s.value))
	return protowire.AppendVarint(append(to, fieldSampleTime), uint64(s.at))
}

// marshaler is a message of Prometheus' API.
type marshaler interface {
	*prompb.Exemplar | *prompb.Histogram | *prompb.MetricMetadata | *writev2.Histogram | *writev2.Exemplar | *writev2.Metadata
	Size() int
	MarshalToSizedBuffer(b []byte) (int, error)
}

// appendMessage appends a message as a field.
func appendMessage[M marshaler](to []byte, field byte, m M) []byte {
	return appendBody(protowire.AppendVarint(append(to, field), uint64(m.Size())), m)
}

// appendBody appends a message without a field around it.
func appendBody[M marshaler](to []byte, m M) []byte {
	start := len(to)
	to = append(to, make([]byte, m.Size())...)
	_, _ = m.MarshalToSizedBuffer(to[start:]) // fails only if the buffer is too small
	return to
}
