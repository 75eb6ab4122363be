//go:build !skipslow

package node

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// A series of the model is metric<i/2>{id="value<i>", name<i>="x"}. So each answer shows by its words
// which series it has.
const deletableSeries = 6

// deletable is a sample of the model, which is written with an exemplar.
type deletable struct {
	series      int
	at          int64 // ms
	hasExemplar bool
}

// deletionModel is a cluster, and the samples that it must show. They are of yesterday and today.
type deletionModel struct {
	t        *testing.T
	random   *rand.Rand
	clock    testserver.Clock
	settings []config.Config
	nodes    []*Node
	today    time.Time
	writes   int
	samples  []deletable
}

func TestProtocol19NoWayOfReadingShowsWhatWasDeleted(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	m := &deletionModel{t: t, random: rand.New(rand.NewPCG(testsize.Seed(t, 1), 19))}
	m.today = m.clock.Now().UTC().Truncate(day)
	m.settings = testserver.Founders(t, 3)
	for i := range m.settings {
		s := &m.settings[i]
		s.Buckets.Replicas = 1     // so each node reads from the others
		s.Buckets.LateWindow = day // so only a request seals yesterday
		s.Query.Lookback = 2 * day // so federation has all series
	}
	m.nodes = startNodesAt(t, m.clock.Now, m.settings...)
	all := []int{0, 1, 2, 3, 4, 5}
	m.write(m.yesterday(), all...)
	m.write(m.today, all...)
	m.check()
	m.delete("value[01]", 0, m.end()) // a whole metric
	m.check()
	m.checkForwarder()
	steps := map[string]func(){
		"deletion": m.deleteSome, "another deletion": m.deleteSome, "a third deletion": m.deleteSome,
		"writes": func() { m.writeSome(m.today) }, "late writes": func() { m.writeSome(m.yesterday()) },
		"seal": func() { m.seal(m.yesterday()) }, "cleaning": m.clean, "restart": m.restart,
	}
	names := slices.Repeat(slices.Sorted(maps.Keys(steps)), testsize.Of(1, 5)) // with the last cleaning, a day's six cuts
	m.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range append(names, "seal", "late writes", "deletion") { // the last one meets an overlay and its base
		t.Log(name)
		steps[name]()
		m.check()
	}
	m.write(m.today, all...)
	m.check()
	m.delete("value[2345]", 0, m.end())
	for _, step := range []func(){func() {}, m.clean, m.restart, m.endDay} { // until no trace is left
		step()
		m.check()
	}
}

func (m *deletionModel) yesterday() time.Time { return m.today.Add(-day) }

func (m *deletionModel) end() int64 { return m.today.Add(day).UnixMilli() - 1 }

func (m *deletionModel) anyNode() *Node { return m.nodes[m.random.IntN(len(m.nodes))] }

// write writes a sample, an exemplar and the metadata of some series.
func (m *deletionModel) write(on time.Time, series ...int) {
	m.writes++
	at := on.Add(time.Duration(m.writes) * time.Minute).UnixMilli()
	var request prompb.WriteRequest
	for _, i := range series {
		metric := fmt.Sprint("metric", i/2)
		request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
			Labels:    []prompb.Label{{Name: "__name__", Value: metric}, {Name: "id", Value: fmt.Sprint("value", i)}, {Name: fmt.Sprint("name", i), Value: "x"}},
			Samples:   []prompb.Sample{{Timestamp: at, Value: 1}},
			Exemplars: []prompb.Exemplar{{Timestamp: at, Value: 1, Labels: []prompb.Label{{Name: "trace", Value: "t"}}}},
		})
		request.Metadata = append(request.Metadata, prompb.MetricMetadata{MetricFamilyName: metric, Type: prompb.MetricMetadata_GAUGE, Help: "about " + metric})
		m.samples = append(m.samples, deletable{series: i, at: at, hasExemplar: true})
	}
	m.post(m.anyNode(), "/api/v1/write", packed(m.t, &request), http.StatusNoContent)
}

func (m *deletionModel) writeSome(on time.Time) {
	m.write(on, m.random.Perm(deletableSeries)[:deletableSeries/2]...)
}

func (m *deletionModel) operate(path string) {
	n := m.anyNode()
	status, text := testserver.Ask(m.t, path, func() (int, string) {
		return n.client().RequestAdmin(m.t, http.MethodPost, "/api/v1/admin/tsdb/"+path, nil)
	})
	require.Equal(m.t, http.StatusNoContent, status, text)
}

// delete deletes a closed range of some series. In the days that it meets, the earlier exemplars go too.
func (m *deletionModel) delete(ids string, mint, maxt int64) {
	m.t.Logf("delete %s from %d to %d", ids, mint, maxt)
	m.operate("delete_series?" + url.Values{"match[]": {fmt.Sprintf("{id=~%q}", ids)}}.Encode() + "&" + rangeParameters(mint, maxt))
	selects := func(s deletable) bool { return matchesID(ids, s.series) && s.at <= maxt }
	m.samples = slices.DeleteFunc(m.samples, func(s deletable) bool { return selects(s) && s.at >= mint })
	for i, s := range m.samples {
		if selects(s) && s.at/day.Milliseconds() == mint/day.Milliseconds() {
			m.samples[i].hasExemplar = false
		}
	}
}

// deleteSome deletes from a series that has samples, and from any other. It deletes all time, the day
// of a sample, or only that sample.
func (m *deletionModel) deleteSome() {
	if len(m.samples) == 0 {
		m.writeSome(m.today)
	}
	s := m.samples[m.random.IntN(len(m.samples))]
	midnight := s.at - s.at%day.Milliseconds()
	times := [][2]int64{{0, m.end()}, {midnight, midnight + day.Milliseconds() - 1}, {s.at, s.at}}[m.random.IntN(3)]
	m.delete(fmt.Sprintf("value[%d%d]", s.series, m.random.IntN(deletableSeries)), times[0], times[1])
}

func (m *deletionModel) clean() { m.operate("clean_tombstones") }

func (m *deletionModel) seal(on time.Time) { m.nodes[0].client().Seal(m.t, on, nil) }

// endDay seals today, after a deletion of all that would then be older than yesterday.
func (m *deletionModel) endDay() {
	m.delete("value.", 0, m.today.UnixMilli()-1)
	m.clock.Move(day)
	m.today = m.today.Add(day)
	testwait.For(m.t, "the next day to be planned", func() bool { return m.nodes[0].meta.Client.Map().Bucket(1, m.today.UnixMilli()) != nil })
	m.seal(m.yesterday())
}

// restart restarts each node after a flush, so that no deletion is applied again.
func (m *deletionModel) restart() {
	for _, n := range m.nodes {
		n.flushAll(m.t)
	}
	for _, n := range m.nodes {
		require.NoError(m.t, n.Close())
	}
	m.nodes = startNodesAt(m.t, m.clock.Now, m.settings...)
}

// awaitSameMaps waits until all nodes know what any of them knows of the metadata.
func (m *deletionModel) awaitSameMaps() {
	for _, n := range m.nodes {
		testwait.Until(m.t, "a current map", func() error { return n.meta.Client.ConfirmMap(m.t.Context()) })
	}
}

// words returns the words of a kind that the samples of a closed range have.
func (m *deletionModel) words(kind string, mint, maxt int64, exemplars bool) (words []string) {
	for _, s := range m.samples {
		if s.at < mint || s.at > maxt || exemplars && !s.hasExemplar {
			continue
		}
		number := s.series
		if kind == "metric" {
			number /= 2
		}
		words = append(words, fmt.Sprint(kind, number))
	}
	return slices.Compact(slices.Sorted(slices.Values(words)))
}

func (m *deletionModel) allWords(kind string) []string { return m.words(kind, 0, math.MaxInt64, false) }
