package forward

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	remoteapi "github.com/prometheus/client_golang/exp/api/remote"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/writepath"
	"github.com/quorate/quorate/internal/transfer/follow"
)

func TestOnlyAnEndpointThatKnowsMarksGetsThem(t *testing.T) {
	marked, pinned := deltamark.Mark(5, 1), deltamark.Pin(5, 10)
	for name, c := range map[string]struct {
		chosen       remoteapi.WriteMessageType
		answer       string // in writepath.DeltasHeader
		stored, want int64
	}{
		"Quorate":                       {"", writepath.Pinned, marked, marked},
		"Quorate by choice":             {remoteapi.WriteV2MessageType, writepath.Pinned, marked, marked},
		"a counter's start":             {"", writepath.Pinned, -5, 0},
		"a counter's start by choice":   {remoteapi.WriteV2MessageType, writepath.Pinned, -5, -5},
		"a pin":                         {"", writepath.Pinned, pinned, pinned},
		"a start of an older release":   {"", writepath.Pinned, 5, pinned},
		"Quorate without pins":          {"", writepath.Marked, marked, marked},
		"a pin to Quorate without pins": {"", writepath.Marked, pinned, 5},
		"Quorate without marks":         {"", "1", marked, 5},
		"another program":               {remoteapi.WriteV2MessageType, "", marked, 5},
	} {
		t.Run(name, func(t *testing.T) {
			var starts []int64
			r := newRig(t, func(w http.ResponseWriter, request *http.Request) {
				w.Header().Set(writepath.DeltasHeader, c.answer)
				if !strings.Contains(request.Header.Get("Content-Type"), "v2") {
					w.WriteHeader(http.StatusUnsupportedMediaType)
					return
				}
				starts = append(starts, startsIn(t, request)...)
				w.Header().Set("X-Prometheus-Remote-Write-Samples-Written", "1")
				w.WriteHeader(http.StatusNoContent)
			})
			r.endpoint.chosen = c.chosen
			m := messageOf(write(1, 10))
			m[0].Timeseries[0].Samples[0].Start = c.stored
			for range 2 {
				require.NoError(t, r.deliver(t.Context(), m, follow.Starts{Used: true, Deltas: true, UnmarkedUntil: 11}))
			}
			require.Equal(t, []int64{c.want, c.want}, starts)
		})
	}
}

func startsIn(t *testing.T, r *http.Request) (starts []int64) {
	t.Helper()
	packed, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	plain, err := s2.Decode(nil, packed)
	require.NoError(t, err)
	var request writev2.Request
	require.NoError(t, request.Unmarshal(plain))
	for _, series := range request.Timeseries {
		for _, s := range series.Samples {
			starts = append(starts, s.StartTimestamp)
		}
	}
	return starts
}
