package node

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testsize"
)

const (
	fleetTicks    = 10
	fleetInterval = 30 * time.Second
)

// fleetSender reports a thing in the ticks from first to last. It has a gauge size, which is its number, a cumulative
// counter requests, and the same events as deltas in orders.
type fleetSender struct {
	*thing
	number, first, last int
	// offset is the time of its points within a tick, and started that of its last restart.
	offset  time.Duration
	started time.Time
	total   int
	// twin is a second process with an equal resource, or nil. It has no gauge. Both have the same writer.
	twin   *fleetSender
	writer *storedWriter
}

// storedWriter has the times of the last point that a series with two senders has accepted.
type storedWriter struct{ started, at time.Time }

// fleet is the senders of one tenant, with what they have counted.
type fleet struct {
	rng     *rand.Rand
	node    *Node
	tenant  string
	begin   time.Time
	senders []*fleetSender
	events  int
	// own has each sender's counter under its number, without any resource.
	own pmetric.Metrics
}

func drawFleet(rng *rand.Rand, n *Node, tenant string, kind senderKind) *fleet {
	f := &fleet{rng: rng, node: n, tenant: tenant, begin: testserver.Now().Add(-(fleetTicks + 1) * fleetInterval), own: pmetric.NewMetrics()}
	oneCollector := rng.IntN(2) == 0 // whose points have the same times
	for i, thing := range drawThings(rng, kind.processed(rng)) {
		s := &fleetSender{thing: thing, number: i + 1, last: fleetTicks - 1}
		if rng.IntN(4) == 0 {
			s.first, s.last = rng.IntN(3), fleetTicks-1-rng.IntN(3)
		}
		if !oneCollector {
			s.offset = time.Duration(rng.IntN(20_000)) * time.Millisecond
		}
		s.started, s.total = f.begin.Add(-time.Duration(1+rng.IntN(3600))*time.Second), rng.IntN(100_000)
		f.senders = append(f.senders, s)
	}
	if s := f.senders[0]; rng.IntN(2) == 0 {
		s.first, s.last, s.writer = 0, fleetTicks-1, new(storedWriter)
		twin := *s
		twin.thing, twin.total = new(*s.thing), rng.IntN(100_000)
		twin.offset, twin.started = s.offset+7*time.Second, s.started.Add(-time.Hour)
		s.twin = &twin
	}
	return f
}

func putAttributes(to pcommon.Map, attributes string) {
	for pair := range strings.FieldsSeq(attributes) {
		key, value, _ := strings.Cut(pair, "=")
		to.PutStr(key, value)
	}
}

// addSenderPoint adds a resource with one point. Without a temporality, that is of a gauge.
func addSenderPoint(to pmetric.Metrics, resource, name string, temporality pmetric.AggregationTemporality, attributes string, start, at time.Time, value int) {
	r := to.ResourceMetrics().AppendEmpty()
	putAttributes(r.Resource().Attributes(), resource)
	m := r.ScopeMetrics().AppendEmpty().Metrics().AppendEmpty()
	m.SetName(name)
	points := m.SetEmptyGauge().DataPoints()
	if temporality != pmetric.AggregationTemporalityUnspecified {
		sum := m.SetEmptySum()
		sum.SetIsMonotonic(true)
		sum.SetAggregationTemporality(temporality)
		points = sum.DataPoints()
	}
	p := points.AppendEmpty()
	putAttributes(p.Attributes(), attributes)
	p.SetStartTimestamp(pcommon.NewTimestampFromTime(start))
	p.SetTimestamp(pcommon.NewTimestampFromTime(at))
	p.SetIntValue(int64(value))
}

// export sends metrics, and returns the objection in the answer, or "".
func (f *fleet) export(t *testing.T, metrics pmetric.Metrics) string {
	t.Helper()
	body, err := new(pmetric.ProtoMarshaler).MarshalMetrics(metrics)
	require.NoError(t, err)
	status, text := f.node.client().Request(t, http.MethodPost, "/v1/metrics", bytes.NewReader(body), "Content-Type", "application/x-protobuf", "X-Scope-OrgID", f.tenant)
	require.Contains(t, []int{http.StatusOK, http.StatusBadRequest}, status, text)
	return strings.TrimPrefix(text, "\n\x00") // an empty partial_success
}

// collect adds the points of a sender's tick, before which it may have restarted.
func (f *fleet) collect(t *testing.T, to pmetric.Metrics, s *fleetSender, tick int) {
	t.Helper()
	at := f.begin.Add(time.Duration(tick)*fleetInterval + s.offset)
	since, events := at.Add(-fleetInterval), f.rng.IntN(3)
	if tick > s.first && f.rng.IntN(4) == 0 {
		since = at.Add(-fleetInterval / 2)
		s.life, s.started, s.total = s.life+1, since, 0
	}
	s.total += events
	f.events += events
	resource, attributes := s.expand(s.resource), s.expand(s.point)
	addSenderPoint(to, resource, "orders", pmetric.AggregationTemporalityDelta, attributes, since, at, events)
	if isTwin := s.writer != nil && s.twin == nil; !isTwin {
		addSenderPoint(to, resource, "size", pmetric.AggregationTemporalityUnspecified, attributes, s.started, at, s.number)
	}
	if s.writer != nil { // a request of its own shows whose point is rejected
		to = pmetric.NewMetrics()
	}
	addSenderPoint(to, resource, "requests", pmetric.AggregationTemporalityCumulative, attributes, s.started, at, s.total)
	if s.writer == nil || s.writer.accepts(t, s.started, at, f.export(t, to)) {
		addSenderPoint(f.own, "", "own", pmetric.AggregationTemporalityCumulative, fmt.Sprint("sender=", s.number), s.started, at, s.total)
	}
}

// accepts checks the answer to a point. The series may pass only to a process that has counted nothing before its last point.
func (w *storedWriter) accepts(t *testing.T, started, at time.Time, objection string) bool {
	t.Helper()
	if !started.Equal(w.started) && started.Before(w.at) {
		require.Contains(t, objection, "service.instance.id", "two processes write one series")
		return false
	}
	require.Empty(t, objection)
	w.started, w.at = started, at
	return true
}

// run sends each tick in two batches. Some are sent again, as after a lost answer.
func (f *fleet) run(t *testing.T) {
	t.Helper()
	for tick := range fleetTicks {
		batches := []pmetric.Metrics{pmetric.NewMetrics(), pmetric.NewMetrics()}
		for _, i := range f.rng.Perm(len(f.senders)) {
			for s := f.senders[i]; s != nil && s.first <= tick && tick <= s.last; s = s.twin {
				f.collect(t, batches[f.rng.IntN(2)], s, tick)
			}
		}
		if f.rng.IntN(4) == 0 {
			batches = append(batches, batches[0])
		}
		for _, batch := range batches {
			require.Empty(t, f.export(t, batch), "tick %d", tick)
		}
	}
	require.Empty(t, f.export(t, f.own))
}

// values returns the sorted values of a query at the end of the last tick.
func (f *fleet) values(t *testing.T, query string) (values []float64) {
	t.Helper()
	for _, series := range f.node.client().Query(t, f.tenant, query, f.begin.Add(fleetTicks*fleetInterval).UnixMilli()) {
		v, err := strconv.ParseFloat(series[strings.LastIndexByte(series, ' ')+1:], 64)
		require.NoError(t, err)
		values = append(values, v)
	}
	slices.Sort(values)
	return values
}

func (f *fleet) check(t *testing.T) {
	t.Helper()
	var numbers []float64
	for _, s := range f.senders {
		numbers = append(numbers, float64(s.number))
	}
	require.Equal(t, numbers, f.values(t, "min_over_time(size[1h])"), "each thing has one series")
	require.Equal(t, numbers, f.values(t, "max_over_time(size[1h])"), "each series has one thing")
	require.Equal(t, []float64{float64(f.events)}, f.values(t, "sum(sum_over_time(orders_total[1h]))"), "each delta counts once")
	for _, query := range []string{"increase(%s[1h])", "increase(%s[2m])", "resets(%s[1h])", "%s"} {
		require.Equal(t, f.values(t, fmt.Sprintf(query, "own_total")), f.values(t, fmt.Sprintf(query, "requests_total")), query)
	}
}

// The oracle is what each sender has counted, without the points that an answer has rejected. A series of its own, which
// no resource names, gives the increases.
func TestProtocol51FleetsOfOTLPSendersAddUp(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n := startNode(t, s)
	for round := range testsize.Rounds(t, 2*len(senderKinds)) {
		kind := senderKinds[round%len(senderKinds)]
		t.Run(fmt.Sprintf("round %d", round), func(t *testing.T) {
			f := drawFleet(rand.New(rand.NewPCG(testsize.Seed(t, 51), uint64(round))), n, fmt.Sprint("fleet", round), kind)
			t.Logf("%s: %s", kind.name, f.senders[0].resource)
			f.run(t)
			f.check(t)
		})
	}
}
