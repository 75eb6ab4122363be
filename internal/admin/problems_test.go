package admin_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problems"
	"github.com/quorate/quorate/internal/testserver"
	"github.com/quorate/quorate/internal/testwait"
)

// One node after the other leaves a cluster of three and comes back: first one that does not
// lead the metadata, then the one that does.
func TestProblemsNameTheNodeThatIsGone(t *testing.T) {
	settings := testserver.Founders(t, 3)
	servers := startNodes(t, nil, settings...)
	leader := awaitVoters(t, servers, 3)
	all := func(s *server) []problems.Problem { return get[[]problems.Problem](t, s, "problems") }
	well := func(s *server) {
		t.Helper()
		testwait.Until(t, "no problems", func() error {
			if list := all(s); len(list) > 0 {
				return fmt.Errorf("%+v", list)
			}
			return nil
		})
	}
	testwait.Until(t, "clients that go away to cause no event", func() error { // an election may cause one meanwhile
		other := servers[(leader+1)%3]
		well(other)
		start := time.Now()
		testwait.For(t, "several looks", func() bool {
			askAndLeave(t, other)
			return time.Since(start) > 2*time.Second
		})
		events := get[[]problems.Event](t, other, "events")
		if slices.ContainsFunc(events, func(e problems.Event) bool { return e.Kind != problems.Changed && e.At.After(start) }) {
			return fmt.Errorf("there are %+v", events)
		}
		return nil
	})
	for _, at := range []int{(leader + 1) % 3, leader} {
		other := servers[(leader+2)%3]
		well(other)
		if err := servers[at].Close(); err != nil {
			t.Fatal(err)
		}
		var found problems.Problem
		testwait.Until(t, "the problem", func() error {
			list := all(other)
			i := slices.IndexFunc(list, func(p problems.Problem) bool {
				return slices.Contains(p.Nodes, servers[at].name) && strings.HasPrefix(p.ID, "silent/")
			})
			if i < 0 {
				return fmt.Errorf("%+v", list)
			}
			found = list[i]
			return nil
		})
		if found.Level != problems.Attention || found.What != servers[at].name+" does not answer" || !strings.Contains(found.Effect, "a replica less") || found.Todo == "" {
			t.Errorf("the problem is %+v", found)
		}
		servers[at] = startNode(t, settings[at], nil)
		well(other)
		testwait.Until(t, "the events", func() error {
			events := get[[]problems.Event](t, other, "events")
			at := slices.IndexFunc(events, func(e problems.Event) bool { return e.Problem == found.ID })
			if at < 0 || events[at].Kind != problems.Ended || !slices.ContainsFunc(events[at:], func(e problems.Event) bool { return e.Problem == found.ID && e.Kind == problems.Begun }) {
				return errors.New(fmt.Sprint(events))
			}
			return nil
		})
	}
}

// askAndLeave asks for the problems, and hardly waits for the answer.
func askAndLeave(t *testing.T, n *server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/api/v1/admin/problems", nil)
	if err != nil {
		t.Fatal(err)
	}
	if response, err := http.DefaultClient.Do(request); err == nil {
		_ = response.Body.Close()
	}
}
