package fairqueue

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/slowclient"
	"github.com/quorate/quorate/internal/base/waiting"
)

// reader is a client that reads some bytes a second.
type reader struct {
	http.ResponseWriter
	rate int
	ctx  context.Context
	cut  context.CancelFunc
}

func (r reader) SetWriteDeadline(time.Time) error {
	r.cut()
	return nil
}

func (r reader) Write(p []byte) (int, error) {
	if waiting.For(r.ctx, time.Duration(len(p))*time.Second/time.Duration(r.rate)) != nil {
		return 0, os.ErrDeadlineExceeded
	}
	return len(p), nil
}

// answerWithoutEnd holds a part of a budget while it answers a reader. The channel is closed when it has stopped.
func answerWithoutEnd(t *testing.T, u *Usage, tenant string, held int64, rate int) <-chan struct{} {
	t.Helper()
	ctx, cut := context.WithCancel(t.Context())
	ended := make(chan struct{})
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := u.Open(tenant, slowclient.Of(r.Context()))
		defer h.Close()
		defer close(ended)
		h.Add(held)
		var err error
		for piece := make([]byte, 1<<20); err == nil; {
			_, err = w.Write(piece)
		}
	})
	go func() {
		defer func() { _ = recover() }() // as a server does with http.ErrAbortHandler
		slowclient.Serve(reader{httptest.NewRecorder(), rate, ctx, cut}, httptest.NewRequest(http.MethodGet, "/", nil), answer, cut)
	}()
	synctest.Wait()
	return ended
}

func TestWhoIsCutOff(t *testing.T) {
	const (
		limit            = 100
		stuck, slow      = 1, 50 << 10
		fast             = 1 << 20
		soon, late, none = 5 * time.Second, time.Minute, 0
	)
	for name, c := range map[string]struct {
		tenant     string
		held       int64
		rate       int
		own, needs int64
		cut        time.Duration
	}{
		"a stuck client of a large tenant":     {"other", 100, stuck, 0, 50, soon},
		"a slow client of a large tenant":      {"other", 100, slow, 0, 50, soon},
		"a fast client of a large tenant":      {"other", 100, fast, 0, 50, none},
		"a slow client of a small tenant":      {"other", 10, slow, 0, 100, late},
		"a stuck client of a smaller tenant":   {"other", 30, stuck, 60, 50, none},
		"a stuck client of the same tenant":    {"own", 100, stuck, 0, 50, late},
		"a slow client of the same tenant":     {"own", 100, slow, 0, 50, none},
		"a stuck client that leaves enough":    {"other", 50, stuck, 0, 50, none},
		"a stuck client that holds none of it": {"own", 0, stuck, 100, 50, none},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var u Usage
				ended, h := answerWithoutEnd(t, &u, c.tenant, c.held, c.rate), u.Open("own", nil)
				h.Add(c.own)
				cut := time.Duration(none)
				for _, patience := range []time.Duration{soon, late} {
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					err := h.Await(ctx, ended, c.needs, func() int64 { return limit })
					if cancel(); err == nil {
						cut = patience
						break
					}
				}
				require.Equal(t, c.cut, cut)
			})
		})
	}
}

func TestOnlyAsManyAreCutOffAsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u Usage
		for range 10 {
			answerWithoutEnd(t, &u, "large", 10, 1)
		}
		require.NoError(t, waiting.For(t.Context(), time.Minute))
		require.False(t, u.Open("large", nil).TakeOrReclaim(1, 100), "a request that would not wait spares its own tenant")
		require.True(t, u.Open("other", nil).TakeOrReclaim(40, 100))
		require.EqualValues(t, 100, u.Used())
	})
}
