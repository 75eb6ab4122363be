package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// setForwarder has a tenant's samples sent on, all that are stored first.
func setForwarder(t *testing.T, post func(t *testing.T, url, body string), from *server, tenant, to string) {
	t.Helper()
	post(t, from.adminURL("forwarders/set?name=mirror&from=start&tenant="+tenant), fmt.Sprintf("{url: %q, headers: {X-Scope-OrgID: %s}}", to, tenant))
}

// Two loaded tenants are mirrored to another server while one node after the other is killed:
// the leaders of the sets, the nodes that run the forwarders, and the leader of the metadata.
func TestForwardersMirrorTenantsWhileNodesDie(t *testing.T) {
	t.Parallel()
	c, mirror := startCluster(t, 3, killSettings), startServer(t, killSettings)
	l := clusterLoad(c)
	l.during(t, func() { l.awaitRound(t) })
	for _, tenant := range []string{"pear", "plum"} {
		setForwarder(t, postRetrying, c.nodes[0], tenant, mirror.url("/api/v1/write"))
	}
	rounds := inForm(2, 20)
	for round := range rounds {
		victim := c.nodes[round%len(c.nodes)]
		l.during(t, func() {
			let(t, time.Second)
			victim.kill(t)
			let(t, inForm(time.Second, 5*time.Second))
			l.awaitRound(t)
		})
		victim.start(t)
		c.awaitReady(t, victim)
	}
	var found readBack
	testwait.Until(t, "the mirror to have everything", every(time.Second, func() error {
		if found = l.check(t, mirror.url("")); found.lost > 0 {
			return fmt.Errorf("%d samples are missing there", found.lost)
		}
		return nil
	}))
	found.report(t)
	acked, _, _ := l.count()
	t.Logf("%d nodes killed, %d samples acknowledged, %d in the mirror, %d missing", rounds, acked, found.samples, found.lost)
}
