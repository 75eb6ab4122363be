package reader

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// turnTo sets the router's clock to a time of the day on which the bucket from
// 12:00 to 13:00 is current.
func (r *rig) turnTo(clock string) {
	at, err := time.Parse("2006-01-02 15:04:05", "2026-03-02 "+clock)
	if err != nil {
		panic(err)
	}
	r.now = func() time.Time { return at }
}

// scrape returns one sample of n series, at the router's time and some seconds.
func (r *rig) scrape(n int, seconds int64) []metric {
	metrics := make([]metric, n)
	for i := range metrics {
		metrics[i] = metric{labels.FromStrings("__name__", "m", "i", fmt.Sprintf("%04d", i)), []float{{r.now().UnixMilli() + 1000*seconds, float64(i)}}}
	}
	return metrics
}

// awaitWarmed waits until as many series were made known to the next bucket.
func (r *rig) awaitWarmed(t testing.TB, n int) {
	t.Helper()
	testwait.For(t, fmt.Sprintf("%d series to be made known", n), func() bool { return int(r.metric(t, "warmed_series_total")) >= n })
	if got := int(r.metric(t, "warmed_series_total")); got != n {
		t.Fatalf("%d series were made known, want %d", got, n)
	}
}

// seriesOf returns the labels of the series of the bucket at a time, set by set in the order of their refs.
func (r *rig) seriesOf(t testing.TB, at int64) (all []string) {
	t.Helper()
	for _, set := range r.client.Map().Bucket(1, at).Sets {
		replica, err := r.home(set).Get(set.ID)
		require.NoError(t, err)
		replica.Shard().SeriesTable().EachActive(0, wire.MaxSeriesRef, math.MinInt64, func(wire.SeriesRef) bool { return false },
			func(_ wire.SeriesRef, _ quorate.TenantID, labels []byte) { all = append(all, string(labels)) })
	}
	return all
}

func TestSeriesAreRegisteredInTheNextBucketGraduallyAndInTheirOrder(t *testing.T) {
	const n = 300
	r := newRig(t)
	r.turnTo("12:44:59") // the last quarter begins in a second
	r.mustWrite(t, r.scrape(n, 0)...)
	r.awaitWarmed(t, 0)
	for _, tc := range []struct {
		clock string
		due   float64
	}{{"12:47:00", 45}, {"12:51:33", 149}, {"12:58:08", n}} {
		r.turnTo(tc.clock)
		require.Zero(t, r.mustWrite(t, r.scrape(n, 0)...).parsed)
		testwait.For(t, "the series that are due", func() bool { return r.metric(t, "warmed_series_total") >= tc.due-1 })
		require.LessOrEqual(t, r.metric(t, "warmed_series_total"), tc.due, tc.clock)
	}
	r.awaitWarmed(t, n)
	r.turnTo("13:00:05")
	reversed := r.scrape(n, 0)
	slices.Reverse(reversed)
	require.Equal(t, n, r.mustWrite(t, reversed...).parsed)
	require.Zero(t, r.mustWrite(t, r.scrape(n, 1)...).parsed)
	require.Equal(t, r.seriesOf(t, at(0)), r.seriesOf(t, at(3600)))
	lines := r.read(t, named("m"))
	require.Len(t, lines, n)
	for i, line := range lines {
		require.Equal(t, fmt.Sprintf(`{__name__="m", i="%04d"}: 899=%[2]d 1020=%[2]d 1293=%[2]d 1688=%[2]d 1805=%[2]d 1806=%[2]d`, i, i), line)
	}
}

func TestLeadersRegisterTheirSeriesOnOtherNodes(t *testing.T) {
	r := newRigOf(t, 2)
	r.planShards(t, 1, quorate.TimeRange{Start: at(5400), End: at(9000)}, wire.ShardHashVersion, 3)
	r.awaitLeaders(t)
	r.turnTo("13:59:00")
	for _, home := range r.homes {
		home.now = r.now
	}
	r.mustWrite(t, r.scrape(60, 0)...)
	testwait.For(t, "all series in the next bucket", func() bool {
		return r.homes[r.nodes[0]].metric(t, "warmed_series_total")+r.homes[r.nodes[1]].metric(t, "warmed_series_total") >= 60
	})
}

func TestSeriesThatWillNotComeAgainAreNotMadeKnown(t *testing.T) {
	r := newRig(t)
	r.turnTo("12:59:00")
	r.mustWrite(t, r.scrape(20, -3600)...) // a backfill
	r.mustWrite(t, r.scrape(40, -2400)...) // a backlog of this bucket
	ended := r.scrape(20, 0)
	for i := range ended {
		ended[i].floats[0].v = math.Float64frombits(value.StaleNaN)
	}
	r.mustWrite(t, ended...)
	r.mustWrite(t, r.scrape(50, 0)[40:]...) // go on
	r.awaitWarmed(t, 10)
	r.mustWrite(t, r.scrape(40, 0)[20:]...) // the backlog's sender catches up after their turn
	r.awaitWarmed(t, 30)
}

func TestNothingIsMadeKnownToABucketThatIsNotOpen(t *testing.T) {
	r := newRig(t)
	r.turnTo("13:59:00") // the bucket from 14:00 is not planned
	r.expectNothingWarmed(t)
}

func TestProtocol12NothingIsMadeKnownToABucketOfAnotherShardHash(t *testing.T) {
	r := newRig(t)
	r.turnTo("13:59:00")
	start := r.now().Truncate(time.Hour).UnixMilli() + hour
	r.planHashed(t, 1, quorate.TimeRange{Start: start, End: start + hour}, wire.ShardHashVersion+1)
	r.expectNothingWarmed(t)
}

// expectNothingWarmed writes new series twice, with none to be made known to the
// next bucket.
func (r *rig) expectNothingWarmed(t *testing.T) {
	t.Helper()
	if s := r.mustWrite(t, r.scrape(20, 0)...); s.parsed != 20 {
		t.Fatalf("labels were parsed %d times, want once for each of 20 new series", s.parsed)
	}
	if s := r.mustWrite(t, r.scrape(20, 1)...); s.parsed != 0 {
		t.Errorf("labels were parsed %d times, want none", s.parsed)
	}
	testwait.For(t, "20 series to be given up", func() bool { return r.metric(t, "warmup_dropped_series_total") >= 20 })
	r.awaitWarmed(t, 0)
}

func TestANextBucketThatCannotBeReachedTroublesNoWrite(t *testing.T) {
	r := newRig(t)
	r.turnTo("12:59:00")
	var held []*replicas.Replica
	for _, set := range r.client.Map().Bucket(1, r.now().UnixMilli()+hour).Sets {
		replica, err := r.replicas.Get(set.ID)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, replica)
		r.replicas.Break(set.ID, errors.New("disk on fire"), true)
	}
	r.mustWrite(t, r.scrape(20, 0)...)
	testwait.For(t, "20 series to be given up", func() bool { return r.metric(t, "warmup_dropped_series_total") >= 20 })
	for _, replica := range held {
		r.replicas.Add(replica)
	}
	r.mustWrite(t, r.scrape(20, 1)...) // begins another round
	r.awaitWarmed(t, 20)
}

// Appending 2,000 samples of known series, 10 labels each, outside of the last
// part of a bucket and inside of it, when all of them are known to the next.
func BenchmarkAppend(b *testing.B) {
	for name, clock := range map[string]string{"before the last part": "12:30:00", "in the last part": "12:59:30"} {
		b.Run(name, func(b *testing.B) {
			const n = 2000
			r := newRig(b)
			r.leader.do(b, metasvc.ActivateFormat{Format: quorate.NewestFormat, Term: 1})
			r.turnTo(clock)
			s := &sent{metrics: r.scrape(n, 0)}
			in := s.request()
			write := func() {
				if _, err := r.Append(b.Context(), r.tenant, in); err != nil {
					b.Fatal(err)
				}
			}
			write()
			if clock != "12:30:00" {
				r.awaitWarmed(b, n)
			}
			t := r.now().UnixMilli()
			b.ReportAllocs()
			for b.Loop() {
				t++
				for i := range in.Timestamps {
					in.Timestamps[i] = t
				}
				write()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/sample")
		})
	}
}
