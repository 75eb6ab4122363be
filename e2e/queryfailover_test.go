package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
)

// Each node is killed in turn while another is asked, over and over: an answer is whole,
// or it is an error that names what could not be read.
func TestQueriesWhileLeadersDieAreWholeOrErrors(t *testing.T) {
	c := startCluster(t, 3, killSettings)
	l := clusterLoad(c)
	for _, w := range l.writers {
		w.step = 1000
	}
	l.during(t, func() { let(t, 3*time.Second) })
	c.awaitEqualReplicas(t, 3)
	q := &questioners{want: map[string]string{}}
	for _, text := range []string{`count({__name__=~".+"})`, `max by (__name__) (rate(load[1m]))`, `load`, `quantile(0.5, load)`, `min_over_time(load[1m])`} {
		path := "/api/v1/query_range?" + url.Values{
			"query": {text}, "start": {fmt.Sprint(l.writers[0].time(0) / 1000)}, "end": {fmt.Sprint(l.writers[0].time(120) / 1000)}, "step": {"10"}, "nocache": {"1"},
		}.Encode()
		status, body := c.nodes[0].within(t, time.Minute, http.MethodGet, path, nil)
		if q.want[path] = resultOf(body); status != http.StatusOK || len(q.want[path]) < 100 {
			t.Fatalf("%s: %d %.300s", path, status, body)
		}
		q.paths = append(q.paths, path)
	}
	for round := 0; q.whole+q.failed < inForm(200, 1000); round++ {
		victim := c.nodes[round%3]
		q.askMeanwhile(t, c.nodes[(round+1)%3], func() {
			victim.kill(t)
			let(t, time.Second)
			victim.start(t)
			c.awaitReady(t, victim)
		})
	}
	t.Logf("%d whole answers, %d errors", q.whole, q.failed)
	if q.whole == 0 {
		t.Error("no query was answered")
	}
}

// questioners ask the same queries over and over.
type questioners struct {
	paths []string
	want  map[string]string // results by path

	mu            sync.Mutex
	whole, failed int
}

// askMeanwhile asks a node while do runs.
func (q *questioners) askMeanwhile(t *testing.T, node *server, do func()) {
	t.Helper()
	var asking sync.WaitGroup
	over := make(chan struct{})
	for client := range 3 {
		asking.Go(func() {
			for i := client; ; i++ {
				select {
				case <-over:
					return
				default:
					q.ask(t, node, q.paths[i%len(q.paths)])
				}
			}
		})
	}
	do()
	close(over)
	asking.Wait()
}

func (q *questioners) ask(t *testing.T, node *server, path string) {
	t.Helper()
	status, body := node.within(t, time.Minute, http.MethodGet, path, nil)
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case status == http.StatusOK && resultOf(body) == q.want[path]:
		q.whole++
	case status == http.StatusServiceUnavailable && strings.Contains(body, "shard "):
		q.failed++
	default:
		t.Errorf("%s: %d with %d bytes of %d: %.500s", path, status, len(resultOf(body)), len(q.want[path]), body)
		q.failed++
	}
}

// resultOf returns the result in an answer of the API.
func resultOf(body string) string {
	var a struct {
		Data struct{ Result json.RawMessage }
	}
	if err := json.Unmarshal([]byte(body), &a); err != nil {
		return ""
	}
	return string(a.Data.Result)
}
