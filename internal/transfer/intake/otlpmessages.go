package intake

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/storage"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/writepath"
)

// otlpPartBytes is the approximate size at which a message is sent. Nearly every request is
// a single message.
const otlpPartBytes = 4 << 20

// otlpMessages encodes the translator's samples as messages of remote write 2.0, and sends
// each when it is full. It implements storage.AppenderV2, but it keeps nothing back until a
// commit.
type otlpMessages struct {
	// symbols has the positions of the strings in table, which is the encoded symbol table.
	symbols map[string]uint32
	table   []byte
	series  []byte // encoded
	// one and refs are scratch space for a series and for the references of its labels.
	one, refs []byte
	send      func(writepath.Message) (writepath.Result, error)

	// extra are the labels that builder sets in every series.
	extra   []labels.Label
	builder *labels.Builder

	tally   otlpTally
	warning string // the first of the write path
	// failure is the error after which nothing more is sent.
	failure error
}

// begin prepares for the messages of a request.
func (m *otlpMessages) begin(extra []label, send func(writepath.Message) (writepath.Result, error)) {
	*m = otlpMessages{symbols: m.symbols, table: m.table, series: m.series, one: m.one, refs: m.refs, tally: otlpTally{points: m.tally.points[:0]}, send: send}
	if m.symbols == nil {
		m.symbols = make(map[string]uint32)
	}
	for _, l := range extra {
		m.extra = append(m.extra, labels.Label{Name: string(l.name), Value: string(l.value)})
	}
	m.reset()
}

// withExtra returns the labels of a series with those of the request.
func (m *otlpMessages) withExtra(l labels.Labels) labels.Labels {
	if len(m.extra) == 0 {
		return l
	}
	if m.builder == nil {
		m.builder = labels.NewBuilder(l)
	}
	m.builder.Reset(l)
	for _, e := range m.extra {
		m.builder.Set(e.Name, e.Value)
	}
	return m.builder.Labels()
}

// giveBack puts m into a pool, unless an unusually large request has extended it.
func (m *otlpMessages) giveBack(to *sync.Pool) {
	if m.send = nil; cap(m.table) <= 2*otlpPartBytes {
		to.Put(m)
	}
}

// reset begins a message.
func (m *otlpMessages) reset() {
	clear(m.symbols)
	m.table, m.series = m.table[:0], m.series[:0]
	m.symbol("") // which the protocol demands
}

// Append adds a sample with its exemplars and metadata.
func (m *otlpMessages) Append(_ storage.SeriesRef, l labels.Labels, start, t int64, v float64, h *histogram.Histogram, fh *histogram.FloatHistogram, o storage.AOptions) (storage.SeriesRef, error) {
	l = m.withExtra(l)
	switch {
	case m.failure != nil:
		return 0, m.failure
	case fh != nil:
		return 0, errors.New("the translator made a float histogram")
	case h != nil:
		encoded := writev2.FromIntHistogram(start, t, h)
		m.one = appendMessage(m.labels(m.one[:0], l), fieldSeriesHistograms, &encoded)
	default:
		m.one = appendValue(m.labels(m.one[:0], l), fieldSeriesSamples, v, t, start)
	}
	m.tally.add(l, h != nil, o.Metadata)
	for _, e := range o.Exemplars {
		at := t
		if e.HasTs {
			at = e.Ts
		}
		exemplar := writev2.Exemplar{Value: e.Value, Timestamp: at}
		e.Labels.Range(func(l labels.Label) {
			exemplar.LabelsRefs = append(exemplar.LabelsRefs, m.symbol(l.Name), m.symbol(l.Value))
		})
		m.one = appendMessage(m.one, fieldSeriesExemplars, &exemplar)
	}
	m.one = appendMessage(m.one, fieldSeriesMetadata, &writev2.Metadata{
		Type: writev2.FromMetadataType(o.Metadata.Type), HelpRef: m.symbol(o.Metadata.Help), UnitRef: m.symbol(o.Metadata.Unit),
	})
	m.series = protowire.AppendBytes(append(m.series, fieldRequestSeries), m.one)
	if len(m.series)+len(m.table) >= otlpPartBytes {
		return 0, m.flush()
	}
	return 0, nil
}

// The tags of the fields of io.prometheus.write.v2.Request and TimeSeries.
const (
	fieldRequestSymbols = 4<<3 | byte(protowire.BytesType)
	fieldRequestSeries  = 5<<3 | byte(protowire.BytesType)

	fieldSeriesLabels     = 1<<3 | byte(protowire.BytesType)
	fieldSeriesSamples    = 2<<3 | byte(protowire.BytesType)
	fieldSeriesHistograms = 3<<3 | byte(protowire.BytesType)
	fieldSeriesExemplars  = 4<<3 | byte(protowire.BytesType)
	fieldSeriesMetadata   = 5<<3 | byte(protowire.BytesType)

	fieldSampleStart = 3<<3 | byte(protowire.VarintType)
)

// appendValue appends a Sample. Its value and time have the same fields as in remote write
// 1.0.
func appendValue(to []byte, field byte, v float64, t, start int64) []byte {
	size := 1 + 8 + 1 + protowire.SizeVarint(uint64(t)) + 1 + protowire.SizeVarint(uint64(start))
	to = append(to, field, byte(size), fieldSampleValue)
	to = binary.LittleEndian.AppendUint64(to, math.Float64bits(v))
	to = protowire.AppendVarint(append(to, fieldSampleTime), uint64(t))
	return protowire.AppendVarint(append(to, fieldSampleStart), uint64(start))
}

// labels appends the references of a series' labels.
func (m *otlpMessages) labels(to []byte, l labels.Labels) []byte {
	m.refs = m.refs[:0]
	l.Range(func(l labels.Label) {
		m.refs = protowire.AppendVarint(m.refs, uint64(m.symbol(l.Name)))
		m.refs = protowire.AppendVarint(m.refs, uint64(m.symbol(l.Value)))
	})
	return protowire.AppendBytes(append(to, fieldSeriesLabels), m.refs)
}

// symbol returns the position of a string in the table. It copies new ones, because a
// label's value would keep all labels of its series in memory.
func (m *otlpMessages) symbol(s string) uint32 {
	ref, known := m.symbols[s]
	if !known {
		ref = uint32(len(m.symbols))
		m.symbols[strings.Clone(s)] = ref
		m.table = protowire.AppendString(append(m.table, fieldRequestSymbols), s)
	}
	return ref
}

// flush sends the message, if it has anything. Its error is the failure.
func (m *otlpMessages) flush() error {
	if len(m.series) == 0 || m.failure != nil {
		return m.failure
	}
	m.table = append(m.table, m.series...)
	result, err := m.send(writepath.Message{Body: m.table, V2: true})
	if err != nil && quorate.KindOf(err) != quorate.Invalid {
		m.failure = err
		return err
	}
	m.tally.settle(result, err)
	m.warning = cmp.Or(m.warning, result.Warning)
	m.reset()
	return nil
}

// Commit implements storage.AppenderV2.
func (m *otlpMessages) Commit() error { return m.flush() }

// Rollback implements storage.AppenderV2. It cannot take back what was sent.
func (m *otlpMessages) Rollback() error { return errors.New("samples are already sent") }
