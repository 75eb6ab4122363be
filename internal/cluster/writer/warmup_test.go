package writer

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

func TestTheWarmUpHoldsABoundedNumberOfSeries(t *testing.T) {
	r := newRig(t)
	w := newWarmup(r.Writer, warmEvery)
	w.started = true // by nobody: what is offered stays
	series := warmSeries{tenant: 1, set: &metasvc.ReplicaSet{ID: 99, Bounds: quorate.Bounds{Version: 1}}, labels: make([]byte, 1000)}
	taken := 0
	for i := range uint64(2 * maxWarmSeries) {
		series.key, series.tenant = wire.SeriesKey{Hi: i}, quorate.TenantID(i/100)
		if w.offer(t.Context(), series) {
			taken++
		}
	}
	if taken != w.series || taken > maxWarmSeries || w.bytes > maxWarmBytes || taken < maxWarmBytes/1000-1 {
		t.Errorf("%d series of %d bytes were taken, %d are counted; want the limits kept and used", taken, w.bytes, w.series)
	}
	series.key, series.tenant = wire.SeriesKey{Hi: 1}, 0
	if before := w.series; !w.offer(t.Context(), series) || w.series != before {
		t.Error("a series that waits already is no reason to stop offering, and waits once")
	}
}

func TestAClosedWriterRegistersNothing(t *testing.T) {
	r := newRig(t)
	r.warm(t, 5)
	r.Close()
	r.Close()
	_, err := r.Append(t.Context(), r.tenant, scrape(6, r.now().UnixMilli()))
	require.NoError(t, err)
	require.Zero(t, r.warmup.series)
}

// warm writes n series at the end of the bucket, and waits until the next bucket has them.
func (r *rig) warm(t testing.TB, n int) *wire.WriteRequest {
	t.Helper()
	r.now = func() time.Time { return now.Add(29 * time.Minute) }
	in := scrape(n, r.now().UnixMilli())
	_, err := r.Append(t.Context(), r.tenant, in)
	require.NoError(t, err)
	testwait.For(t, "the warm-up", func() bool { return int(testutil.ToFloat64(r.metrics.warmed)) == n })
	return in
}

// What the warm-up adds to a request of 2,000 known series.
func BenchmarkWarmUp(b *testing.B) {
	for name, later := range map[string]time.Duration{"before the last part": 0, "in the last part": 29 * time.Minute, "in its middle": 21 * time.Minute} {
		b.Run(name, func(b *testing.B) {
			const n = 2000
			r := newRig(b)
			in := r.warm(b, n)
			r.now = func() time.Time { return now.Add(later) }
			q := new(request)
			q.begin(r.Writer, r.tenant, in)
			q.resolve()
			tenant, m, err := r.meta.TenantMap(b.Context(), r.tenant)
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				q.rollover = rolloverOf(&tenant, m, &q.writer.numbers, q.now)
				q.warmUp(b.Context())
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/series")
		})
	}
}
