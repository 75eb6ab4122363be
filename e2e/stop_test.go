package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestAStopCancelsSlowQueries(t *testing.T) {
	const queries = 20
	s := startServer(t, "")
	// Each term takes about a second of one core. More would have too many steps.
	terms := strings.Repeat("+quantile_over_time(0.5, vector(1)[5h:1s])", 35)
	end := time.Now().Unix()
	target := s.url("/api/v1/query_range?" + url.Values{
		"query": {terms}, "start": {fmt.Sprint(end - 1000*60)}, "end": {fmt.Sprint(end)}, "step": {"60"},
	}.Encode())
	answers := make(chan string, queries)
	for range queries {
		go func() { answers <- answerOf(t, target) }()
	}
	testwait.Until(t, "the queries to run", func() error {
		running, err := s.metric(t, "prometheus_engine_queries")
		if err == nil && running < queries {
			err = fmt.Errorf("%v run", running)
		}
		return err
	})
	code, took := s.terminate(t)
	if code != 0 {
		t.Errorf("exit code %d", code)
	}
	for range queries {
		// Who could not be told in time finds the connection closed.
		if answer := <-answers; !strings.Contains(answer, "the server is stopping") && !strings.HasPrefix(answer, "no answer") {
			t.Errorf("a query got %.300s", answer)
		}
	}
	t.Logf("SIGTERM under %d slow queries: %.1f s", queries, took.Seconds())
}

// answerOf is what a GET request is answered with.
func answerOf(t *testing.T, target string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, target, http.NoBody)
	if err != nil {
		return err.Error()
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return "no answer: " + err.Error()
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return "no answer: " + err.Error()
	}
	return answer.Status + " " + string(text)
}
