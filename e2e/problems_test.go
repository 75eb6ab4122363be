package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// A node that does not lead the metadata is frozen, and then the one that does. The others say so,
// and are content again when it goes on.
func TestProblemsNameAFrozenNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, killSettings)
	leader := c.metaLeader(t)
	for _, victim := range []*server{c.other(leader), leader} {
		witness := c.other(victim)
		c.awaitProblem(t, witness, "")
		signal(t, victim, syscall.SIGSTOP)
		frozen := time.Now()
		c.awaitProblem(t, witness, "silent/"+victim.name()+"/")
		named := time.Since(frozen)
		signal(t, victim, syscall.SIGCONT)
		thawed := time.Now()
		c.awaitProblem(t, witness, "")
		t.Logf("%s was named after %v, and the cluster was content %v after it went on", victim.name(), named.Round(time.Second/10), time.Since(thawed).Round(time.Second/10))
	}
}

// other returns a node that is not the given one.
func (c *cluster) other(than *server) *server {
	if c.nodes[0] != than {
		return c.nodes[0]
	}
	return c.nodes[1]
}

// awaitProblem waits until a node names a problem, or none at all if the ID is empty.
func (c *cluster) awaitProblem(t *testing.T, witness *server, id string) {
	t.Helper()
	testwait.Until(t, fmt.Sprintf("the problem %q", id), every(time.Second/2, func() error {
		var list []struct{ ID, What, Effect, Todo string }
		if err := witness.adminData(t, "problems", &list); err != nil {
			return err
		}
		for _, p := range list {
			if id != "" && strings.HasPrefix(p.ID, id) && p.Effect != "" && p.Todo != "" {
				return nil
			}
		}
		if id == "" && len(list) == 0 {
			return nil
		}
		return fmt.Errorf("the problems are %+v", list)
	}))
}
