package otlp

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/model/writepath"
)

// The following functions encode fields of protobuf.

func uvarint(n uint64) string { return string(binary.AppendUvarint(nil, n)) }

func message(number uint64, fields ...string) string {
	content := strings.Join(fields, "")
	return uvarint(number<<3|wireBytes) + uvarint(uint64(len(content))) + content
}

func integer(number, n uint64) string { return uvarint(number<<3|wireVarint) + uvarint(n) }

func signed(number uint64, n int32) string { return integer(number, uint64(uint32(n<<1^n>>31))) }

func fixed(number, n uint64) string {
	return uvarint(number<<3|wireFixed64) + string(binary.LittleEndian.AppendUint64(nil, n))
}

func double(number uint64, v float64) string { return fixed(number, math.Float64bits(v)) }

func stringAttribute(number uint64, key, value string) string {
	return message(number, message(1, key), message(2, message(stringValue, value)))
}

// requestOf returns a request with one resource and one scope.
func requestOf(resource string, metrics ...string) string {
	return message(1, message(1, resource), message(2, metrics...))
}

func metricOf(name string, kind metricKind, temporality uint64, points ...string) string {
	return message(2, message(1, name), message(uint64(kind), strings.Join(points, ""), integer(2, temporality)))
}

const testTime = 1_700_000_000_000 * millisecond

func allowAll() Hooks {
	return Hooks{Reserve: func(int64) error { return nil }, AdmitDeltas: func() error { return nil }}
}

// sample is a sample in a form that can be compared.
type sample struct {
	labels    string // encoded
	start, t  int64
	marked    int64 // start as it is stored
	bits      uint64
	histogram string // encoded
	exemplars []string
}

func (s sample) equal(o sample) bool {
	return s.labels == o.labels && s.start == o.start && s.t == o.t && s.bits == o.bits && s.histogram == o.histogram &&
		slices.Equal(slices.Sorted(slices.Values(s.exemplars)), slices.Sorted(slices.Values(o.exemplars)))
}

func (s sample) String() string {
	return fmt.Sprintf("%q from %d to %d: %v %x %q", s.labels, s.start, s.t, math.Float64frombits(s.bits), s.histogram, s.exemplars)
}

func exemplarText(t int64, v float64, pairs []string) string {
	slices.Sort(pairs)
	return fmt.Sprint(t, v, pairs)
}

// translation is the result of a request. It is a writepath.Sink.
type translation struct {
	writepath.Sink // nil, for the methods that only lines use
	Outcome
	samples  []sample
	keys     []wire.SeriesKey
	metadata map[[4]string]bool
	parts    int

	lastExemplar int64
	unordered    bool // the exemplars of a series
}

func (x *translation) Float(key wire.SeriesKey, start, t int64, v float64) {
	x.keys, x.samples = append(x.keys, key), append(x.samples, sample{start: deltamark.Start(start, t), marked: start, t: t, bits: math.Float64bits(v)})
	x.lastExemplar = math.MinInt64
}

func (x *translation) Histogram(key wire.SeriesKey, start, t int64, h *histogram.Histogram) {
	x.Float(key, start, t, 0)
	x.samples[len(x.samples)-1].histogram = string(wire.AppendHistogram(nil, h))
}

func (x *translation) Exemplar(t int64, v float64, labels []byte) {
	var pairs []string
	for it := wire.IterLabels(labels); it.Next(); {
		pairs = append(pairs, string(it.Name())+"="+string(it.Value()))
	}
	last := &x.samples[len(x.samples)-1]
	last.exemplars = append(last.exemplars, exemplarText(t, v, pairs))
	x.unordered, x.lastExemplar = x.unordered || t < x.lastExemplar, t
}

func (x *translation) Metadata(m writepath.Metadata) {
	x.metadata[[4]string{string(m.Family), string(m.Type), string(m.Unit), string(m.Help)}] = true
}

// translate translates a body. Like the write path, it asks only for the labels that are not among the known ones.
func translate(t *Translator, body string, hooks Hooks, known map[wire.SeriesKey]string) (*translation, error) {
	buffer := []byte(body)
	defer clear(buffer) // as the next request would overwrite it
	r, err := t.Parse(buffer, hooks)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	x := &translation{Outcome: r.Outcome(), metadata: map[[4]string]bool{}}
	for ; r.Next(); x.parts++ {
		first := len(x.samples)
		r.Emit(x)
		for i, key := range x.keys[first:] {
			if known[key] == "" {
				known[key] = string(r.AppendLabels(nil, i))
			}
			x.samples[first+i].labels = known[key]
		}
	}
	return x, nil
}

func mustTranslate(t *testing.T, s Settings, body string) *translation {
	t.Helper()
	x, err := translate(NewTranslator(s, 0), body, allowAll(), map[wire.SeriesKey]string{})
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// The namings of a cluster in format 17, and of one in format 19.
var (
	withoutInstances = Naming{InstancesFrom: Never, IdentitiesFrom: Never}
	formerNaming     = Naming{IdentitiesFrom: Never}
)

func translateUnder(t *testing.T, naming Naming, body string) *translation {
	t.Helper()
	hooks := allowAll()
	hooks.Naming = naming
	x, err := translate(NewTranslator(Settings{}, 0), body, hooks, map[wire.SeriesKey]string{})
	if err != nil {
		t.Fatal(err)
	}
	return x
}
