package forward

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	remoteapi "github.com/prometheus/client_golang/exp/api/remote"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/tsdbutil"
	"github.com/prometheus/prometheus/util/teststorage"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/transfer/follow"
)

func TestAReceiverThatInjectsZerosGetsStartTimestampsOnlyByChoice(t *testing.T) {
	for chosen, want := range map[remoteapi.WriteMessageType]struct {
		times    []int64
		reported int
	}{
		"":                           {[]int64{10, 20, 30}, 5},
		remoteapi.WriteV1MessageType: {[]int64{10, 20, 30}, 0},
		remoteapi.WriteV2MessageType: {[]int64{5, 10, 15, 20, 25, 30}, 0},
	} {
		db := teststorage.New(t, func(o *tsdb.Options) { o.EnableSTAsZeroSample = true })
		both := remoteapi.MessageTypes{remoteapi.WriteV1MessageType, remoteapi.WriteV2MessageType}
		r := newRig(t, remote.NewWriteHandler(slog.New(slog.DiscardHandler), nil, db, both, false, false).ServeHTTP)
		r.endpoint.chosen = chosen
		require.NoError(t, r.deliver(t.Context(), messageOf(write(1, 10, 20)), follow.Starts{Used: true}))
		require.NoError(t, r.deliver(t.Context(), messageOf(write(1, 10, 20, 30)), follow.Starts{Used: true})) // 1.0 repeats this as 2.0
		require.Equal(t, want.times, timesIn(t, db)["m0"], chosen)
		drops, _ := r.health.dropped()
		require.Equal(t, want.reported, drops.Starts, chosen)
		require.Equal(t, 1, drops.Samples, chosen)
	}
}

func TestLostStartsAreCountedAnewAfterTheirReportHasEnded(t *testing.T) {
	h := health{starts: 100, lastStart: time.Now().Add(-dropsShown)}
	h.dropStarts(1)
	h.dropStarts(2)
	drops, _ := h.dropped()
	require.Equal(t, Drops{Starts: 3}, drops)
}

func TestPrometheusStoresForwardedStartTimestamps(t *testing.T) {
	db := teststorage.New(t, func(o *tsdb.Options) { // as the feature st-storage sets them
		o.EnableSTStorage, o.EnableHistogramSTEncoding, o.FloatChunkEncoding = true, true, chunkenc.EncXOR2
	})
	r := newRig(t, remote.NewWriteHandler(slog.New(slog.DiscardHandler), nil, db, remoteapi.MessageTypes{remoteapi.WriteV2MessageType}, false, false).ServeHTTP)
	r.endpoint.chosen = remoteapi.WriteV2MessageType
	w := write(1, 10, 20)
	w.Timeseries[0].Histograms = []prompb.Histogram{prompb.FromIntHistogram(30, tsdbutil.GenerateTestHistogram(1))}
	r.mustDeliver(t, w)
	q, err := db.Querier(0, 100)
	require.NoError(t, err)
	defer q.Close()
	set := q.Select(t.Context(), false, nil, labels.MustNewMatcher(labels.MatchEqual, "__name__", "m0"))
	require.True(t, set.Next())
	var starts []int64
	for it := set.At().Iterator(nil); it.Next() != chunkenc.ValNone; {
		starts = append(starts, it.AtST())
	}
	require.Equal(t, []int64{5, 15, 25}, starts)
}

func TestVersion2WaitsForAnEndpointThatLacksIt(t *testing.T) {
	for status, says := range map[int]string{204: "protobuf_message", 400: "protobuf_message", 415: "Unsupported Media Type"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
			r.endpoint.chosen = remoteapi.WriteV2MessageType
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() { done <- r.deliver(ctx, messageOf(write(2, 10)), follow.Starts{}) }()
			synctest.Wait()
			require.True(t, r.health.isFailing())
			require.Contains(t, *r.health.why.Load(), says)
			stop()
			require.ErrorIs(t, <-done, context.Canceled)
			require.Zero(t, r.dropped())
		})
	}
}

func TestVersion2SplitsLargeRequestsAndNeedsNoVersion1(t *testing.T) {
	r, db := newPrometheus(t, remoteapi.WriteV2MessageType)
	r.endpoint.chosen = remoteapi.WriteV2MessageType
	prometheus := r.handler
	r.handler = func(w http.ResponseWriter, request *http.Request) {
		if r.requests == 1 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		prometheus(w, request)
	}
	w := write(2, 10)
	w.Metadata = []prompb.MetricMetadata{{MetricFamilyName: "m0"}}
	r.mustDeliver(t, w)
	require.Equal(t, map[string][]int64{"m0": {10}, "m1": {10}}, timesIn(t, db))
	require.Equal(t, 4, r.requests, "the whole, its halves, and the metadata")
	require.Zero(t, r.dropped())
}
