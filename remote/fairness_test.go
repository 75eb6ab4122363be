package remote

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/fairqueue"
	"github.com/quorate/quorate/internal/tenant/ledger"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

// unread is a body that must not be read.
type unread struct{ t *testing.T }

func (u unread) Read([]byte) (int, error) {
	u.t.Error("the body was read")
	return 0, errors.New("read")
}

func TestARequestThatIsSurelyOverTheRateIsRefusedUnread(t *testing.T) {
	now := time.Unix(1000, 0)
	config := withOptions(t, "ingestion_rate", "1", "ingestion_burst_size", "4")
	config.Now = func() time.Time { return now }
	refused := make(map[string]int)
	config.Refused = func(_ context.Context, _ string, samples int, limit string) { refused[limit] += samples }
	h := newTestHandler(t, config, &recorder{})
	body := func(samples int) []byte {
		return pack(t, v1Request(v1Series(make([]prompb.Sample, samples), "__name__", "a")))
	}
	require.Equal(t, http.StatusNoContent, post(h, typeV1, body(3)).Code)
	require.Equal(t, http.StatusServiceUnavailable, post(h, typeV1, body(4)).Code)
	early := func(bytes int) *httptest.ResponseRecorder {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", unread{t})
		r.Header.Set("Content-Type", typeV1)
		r.Header.Set("Content-Encoding", "snappy")
		r.ContentLength = int64(bytes)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	w := early(len(body(4)))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Equal(t, "3", w.Header().Get("Retry-After"))
	require.Equal(t, map[string]int{"ingestion_rate": 8}, refused)
	require.Equal(t, http.StatusNoContent, post(h, typeV1, body(1)).Code, "a smaller one fits")
	now = now.Add(4 * time.Second)
	require.Equal(t, http.StatusNoContent, post(h, typeV1, body(4)).Code)
}

func TestRefusedSamplesAreCountedByLimit(t *testing.T) {
	refused := make(map[string]int)
	config := Config{Refused: func(_ context.Context, _ string, samples int, limit string) { refused[limit] += samples }}
	h := newTestHandler(t, config, &recorder{refused: 5, tally: ledger.Tally{{Reason: ledger.SeriesPerTenant, Samples: 3}, {Reason: ledger.Conflict, Samples: 2}}})
	post(h, typeV1, pack(t, v1Request(v1Series(oneSample, "__name__", "a"), v1Series(oneSample))))
	require.Equal(t, map[string]int{"max_global_series_per_user": 3, "": 3}, refused, "5 and one without labels")
}

func TestATenantCannotKeepTheOthersOut(t *testing.T) {
	a := &recorder{hold: make(chan struct{}), entered: make(chan struct{}, 10)}
	h := newTestHandler(t, Config{MaxConcurrent: 8, Tenancy: tenancy.Config{Enabled: true, Header: "X-Scope-OrgID"}}, a)
	packed := snappy.Encode(nil, exampleBodyV1(1))
	send := func(tenant string) int { return post(h, typeV1, packed, "X-Scope-OrgID", tenant).Code }
	codes := make(chan int, 8)
	start := func(tenant string) {
		go func() { codes <- send(tenant) }()
		<-a.entered
	}
	for range 6 {
		start("storm")
	}
	require.Equal(t, http.StatusServiceUnavailable, send("storm"), "the last quarter is not for it")
	start("calm")
	start("calm")
	require.Equal(t, http.StatusServiceUnavailable, send("calm"), "nothing is left")
	close(a.hold)
	for range 8 {
		require.Equal(t, http.StatusNoContent, <-codes)
	}
	require.Empty(t, h.holdings.tenants)
}

// A tenant whose requests fill the queue does not delay the next one of another tenant.
func TestRequestsAreParsedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &recorder{}
		h := newTestHandler(t, Config{Tenancy: tenancy.Config{Enabled: true, Header: "X-Scope-OrgID"}}, a)
		taken := make([]fairqueue.Turn, h.parsing.Most())
		for i := range taken {
			var free bool
			taken[i], free = h.parsing.Try(fairqueue.Tenant{Name: "storm"})
			require.True(t, free)
		}
		// A turn ends before its answer, so the first of the storm keeps its turn. No other can overtake then.
		kept := make(chan fairqueue.Turn, 1)
		go func() {
			turn, err := h.parsing.Take(t.Context(), fairqueue.Tenant{Name: "storm"})
			if kept <- turn; err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait()
		packed := snappy.Encode(nil, exampleBodyV1(1))
		answered := make(chan string, 3)
		for _, tenant := range []string{"storm", "storm", "calm"} {
			go func() {
				post(h, typeV1, packed, "X-Scope-OrgID", tenant)
				answered <- tenant
			}()
			synctest.Wait()
		}
		require.Empty(t, answered)
		taken[0].End()
		synctest.Wait()
		require.Len(t, answered, 1)
		require.Equal(t, "calm", <-answered)
		for _, turn := range append(taken[1:], <-kept) {
			turn.End()
		}
		synctest.Wait()
		require.Len(t, answered, 2)
		require.Zero(t, h.parsing.Taken())
	})
}
