package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testpromql"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// The kinds of neighbours. A copy has deltas that have lost their marks.
const kindCounter, kindDelta, kindCopy = "counter", "delta", "copy"

// neighbour is a series with a sample every ten minutes.
type neighbour struct {
	testpromql.Series
	kind string
}

// randomNeighbour returns deltas, or a counter whose start is that of a collector, which restarts.
func randomNeighbour(rng *rand.Rand, name, kind string, from time.Time) neighbour {
	const interval = 600_000
	n := neighbour{testpromql.Series{Metric: labels.FromStrings(labels.MetricName, name)}, kind}
	s := chunk.Sample{T: from.UnixMilli() + rng.Int64N(interval), ST: from.UnixMilli() - 1, V: 5_000_000}
	for range 30 {
		switch s.T, s.V = s.T+interval, s.V+float64(rng.IntN(60)); {
		case kind != kindCounter:
			s.ST, s.V = s.T-interval, float64(rng.IntN(9))
		case rng.IntN(6) == 0 && s.ST < s.T-2*interval:
			s.ST = s.T - 1000
		}
		n.Samples = append(n.Samples, s)
	}
	return n
}

func (n neighbour) writeTo(t *testing.T, s *site, tenant string) {
	t.Helper()
	var values []float64
	var times, starts []int64
	for _, sample := range n.Samples {
		values, times, starts = append(values, sample.V), append(times, sample.T), append(starts, sample.ST)
	}
	fields := map[string]any{"metric": n.Metric, "values": values, "timestamps": times, "start_timestamps": starts, "deltas": n.kind != kindCounter}
	if n.kind == kindDelta {
		fields["temporality"] = "delta"
	}
	line, err := json.Marshal(fields)
	require.NoError(t, err)
	require.Equal(t, http.StatusNoContent, s.ask(t, tenant, http.MethodPost, "/api/v1/import", string(line)).StatusCode)
}

// requireAlone requires the answers that Prometheus' engine gives if it has only this series. Only deltas, and the
// series of the tenant asking, use start timestamps there.
func (n neighbour) requireAlone(t *testing.T, rng *rand.Rand, s *site, header, tenant string) {
	t.Helper()
	options := upstream.NewPrometheusQueryOpts(false, 0, new(n.kind != kindCounter || tenant == "asking"))
	from, to := time.UnixMilli(n.Samples[0].T).Truncate(time.Second), time.UnixMilli(n.Samples[len(n.Samples)-1].T).Truncate(time.Second)
	for _, function := range []string{"increase", "irate", "resets"} {
		window := testpromql.Pick(rng, "25m", "2h", "2d")
		alone := fmt.Sprintf("max(%s(%s[%s]))", function, n.Metric.Get(labels.MetricName), window)
		query, err := testpromql.NewOracle().NewRangeQuery(t.Context(), testpromql.NewStore([]testpromql.Series{n.Series}), options, alone, from, to, 7*time.Minute)
		require.NoError(t, err)
		text := alone
		if header != tenant {
			text = strings.Replace(alone, "[", `{__tenant_id__="`+tenant+`"}[`, 1)
		}
		got, err := testpromql.DecodeAnswer([]byte(s.get(t, header, fmt.Sprintf("/api/v1/query_range?start=%d&end=%d&step=7m&query=%s", from.Unix(), to.Unix(), url.QueryEscape(text)))))
		require.NoError(t, err)
		require.NotEmpty(t, got.Series)
		require.Empty(t, testpromql.Difference(text, got, testpromql.AnswerOf(alone, query.Exec(t.Context()))), "%s of a %s, asked as %s", text, n.kind, header)
	}
}

// Counters, deltas and copies arrive in any order. None changes the answers of another, here or in a copy of their tenant.
func TestProtocol52NoSeriesChangesTheAnswersOfAnother(t *testing.T) {
	t.Parallel()
	for round := range testsize.Rounds(t, 1) {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			rng, s := rand.New(rand.NewPCG(testsize.Seed(t, 52), uint64(round))), newSite(t, true)
			midnight := s.clock.Now().Truncate(24 * time.Hour).Add(-48 * time.Hour)
			s.ctl(t, "tenants", "create", "asking")
			s.ctl(t, "tenants", "limits", "asking", "use_start_timestamps=true")
			kinds, written := []string{kindCounter, kindCounter, kindCounter, kindDelta, kindDelta, kindCopy}, map[string][]neighbour{}
			check := func() {
				for _, tenant := range []string{"source", "asking", "counters"} {
					for _, n := range written[tenant] {
						n.requireAlone(t, rng, s, testpromql.Pick(rng, tenant, "asking|counters|source", "*"), tenant)
					}
				}
			}
			for _, i := range rng.Perm(len(kinds)) {
				n := randomNeighbour(rng, fmt.Sprint("m", i, "_total"), kinds[i], midnight.Add(-2*time.Hour))
				for _, tenant := range []string{"source", "asking", "counters"} {
					if tenant != "counters" || n.kind == kindCounter {
						n.writeTo(t, s, tenant)
						written[tenant] = append(written[tenant], n)
					}
				}
				check()
			}
			s.Seal(t, midnight.Add(-time.Hour), nil)
			s.Seal(t, midnight, nil)
			check()
			requireCopiesKeepMeanings(t, rng, s, midnight, written["source"])
		})
	}
}

// requireCopiesKeepMeanings copies the tenant source in each way, to tenants that have a counter of their own.
func requireCopiesKeepMeanings(t *testing.T, rng *rand.Rand, from *site, midnight time.Time, all []neighbour) {
	t.Helper()
	to, dir := newSite(t, true), t.TempDir()
	own, tenants := randomNeighbour(rng, "own_total", kindCounter, midnight), []string{"blocks", "server", "file", "mirror", "salvaged"}
	for _, tenant := range tenants {
		own.writeTo(t, to, tenant)
	}
	take := func(args ...string) {
		_, err := to.take(t, args...)
		require.NoError(t, err)
	}
	since, until := fmt.Sprint("--from=", midnight.Add(-2*time.Hour).Unix()), fmt.Sprint("--to=", midnight.Add(4*time.Hour).Unix())
	_, err := tool(t, "export", "--url="+from.HTTP, "--tenant=source", since, until, "--output="+dir)
	require.NoError(t, err)
	take(dir, "--tenant=blocks")
	take("http://"+from.HTTP, since, until, "--source-tenant=source", "--tenant=server")
	take(textFile(t, strings.Join(from.exported(t, "source"), "\n")), "--tenant=file")
	from.forwardTo(t, to, "mirror")
	const count = `sum(count_over_time(label_replace({__name__=~"m.*"}, "n", "$1", "__name__", "(.*)")[9h:5m]))`
	end := midnight.Add(4 * time.Hour).UnixMilli()
	testwait.For(t, "the mirror", func() bool {
		return fmt.Sprint(to.Query(t, "mirror", count, end)) == fmt.Sprint(from.Query(t, "source", count, end))
	})
	require.NoError(t, from.node.Close())
	take(from.settings.DataDir, "--source-tenant=source", "--tenant=salvaged")
	for _, tenant := range tenants {
		for _, n := range append(all, own) {
			n.requireAlone(t, rng, to, tenant, tenant)
		}
	}
}

func TestProtocol52ARemoteReadWithoutStartsFailsForRatesOfDeltas(t *testing.T) {
	t.Parallel()
	s, rng := newSite(t, true), rand.New(rand.NewPCG(52, 0))
	from := s.clock.Now().Add(-6 * time.Hour)
	for _, kind := range []string{kindCounter, kindDelta, kindCopy} {
		randomNeighbour(rng, kind, kind, from).writeTo(t, s, "source")
	}
	s.sendOTLP(t, otlpDeltas("shop", "a", from.UnixMilli(), from.UnixMilli()+1000, 3))
	crashing := randomNeighbour(rng, "crashing", kindDelta, from) // it restarts at each sample
	crashing.kind = kindCounter
	crashing.writeTo(t, s, "source")
	s.ctl(t, "tenants", "limits", "source", "use_start_timestamps=true")
	read := func(name, function, parameters string, kind prompb.ReadRequest_ResponseType) (int, string) {
		query := &prompb.Query{StartTimestampMs: from.UnixMilli(), EndTimestampMs: s.clock.Now().UnixMilli(), Matchers: []*prompb.LabelMatcher{{Name: labels.MetricName, Value: name}}}
		query.Hints = &prompb.ReadHints{Func: function, StartMs: query.StartTimestampMs, EndMs: query.EndTimestampMs}
		body, err := (&prompb.ReadRequest{Queries: []*prompb.Query{query}, AcceptedResponseTypes: []prompb.ReadRequest_ResponseType{kind}}).Marshal()
		require.NoError(t, err)
		return s.Request(t, http.MethodPost, "/api/v1/read"+parameters, strings.NewReader(string(s2.EncodeSnappy(nil, body))), "X-Scope-OrgID", "source")
	}
	for _, name := range []string{kindCounter, kindDelta, kindCopy, "weights", "crashing"} {
		for _, function := range []string{"rate", "increase", "irate", "resets", "sum_over_time", ""} {
			for _, kind := range []prompb.ReadRequest_ResponseType{prompb.ReadRequest_SAMPLES, prompb.ReadRequest_STREAMED_XOR_CHUNKS} {
				status, text := read(name, function, "", kind)
				if name == kindCounter || name == "crashing" || function == "sum_over_time" || function == "" {
					require.Equal(t, http.StatusOK, status, "%s(%s): %s", function, name, text)
					require.Contains(t, text, labels.MetricName)
					continue
				}
				require.Equal(t, http.StatusBadRequest, status, "%s(%s)", function, name)
				require.Contains(t, text, "chunks=any")
			}
			status, text := read(name, function, "?chunks=any", prompb.ReadRequest_STREAMED_XOR_CHUNKS)
			require.Equal(t, http.StatusOK, status, text)
		}
	}
}
