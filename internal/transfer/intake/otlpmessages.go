package intake

import (
	"cmp"
	"errors"
	"sync"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/writepath"
	"github.com/quorate/quorate/internal/transfer/writeproto"
)

// otlpPartBytes is the approximate size at which a message is sent. Nearly every request is
// a single message.
const otlpPartBytes = 4 << 20

// otlpMessages encodes the translator's samples as messages of remote write 2.0, and sends
// each when it is full. It implements storage.AppenderV2, but it keeps nothing back until a
// commit.
type otlpMessages struct {
	request writeproto.RequestV2
	send    func(writepath.Message) (writepath.Result, error)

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
	*m = otlpMessages{request: m.request, tally: otlpTally{points: m.tally.points[:0]}, send: send}
	for _, l := range extra {
		m.extra = append(m.extra, labels.Label{Name: string(l.name), Value: string(l.value)})
	}
	m.request.Reset()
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
	if m.send = nil; m.request.Cap() <= 2*otlpPartBytes {
		to.Put(m)
	}
}

// Append adds a sample with its exemplars and metadata.
func (m *otlpMessages) Append(_ storage.SeriesRef, l labels.Labels, start, t int64, v float64, h *histogram.Histogram, fh *histogram.FloatHistogram, o storage.AOptions) (storage.SeriesRef, error) {
	l = m.withExtra(l)
	switch {
	case m.failure != nil:
		return 0, m.failure
	case fh != nil:
		return 0, errors.New("the translator made a float histogram")
	}
	m.request.Series(l)
	if h != nil {
		m.request.Histogram(start, prompb.FromIntHistogram(t, h))
	} else {
		m.request.Float(start, t, v)
	}
	m.tally.add(l, h != nil, o.Metadata)
	for _, e := range o.Exemplars {
		at := t
		if e.HasTs {
			at = e.Ts
		}
		m.request.Exemplar(e.Labels, at, e.Value)
	}
	m.request.Metadata(o.Metadata)
	if m.request.Len() >= otlpPartBytes {
		return 0, m.flush()
	}
	return 0, nil
}

// flush sends the message, if it has anything. Its error is the failure.
func (m *otlpMessages) flush() error {
	if m.request.IsEmpty() || m.failure != nil {
		return m.failure
	}
	result, err := m.send(writepath.Message{Body: m.request.Finish(), V2: true})
	if err != nil && quorate.KindOf(err) != quorate.Invalid {
		m.failure = err
		return err
	}
	m.tally.settle(result, err)
	m.warning = cmp.Or(m.warning, result.Warning)
	m.request.Reset()
	return nil
}

// Commit implements storage.AppenderV2.
func (m *otlpMessages) Commit() error { return m.flush() }

// Rollback implements storage.AppenderV2. It cannot take back what was sent.
func (m *otlpMessages) Rollback() error { return errors.New("samples are already sent") }
