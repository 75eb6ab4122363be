package admin_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestAReplicaOfASealedSetIsMadeAnew(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	nodes := startNodes(t, testserver.Now, testserver.Founders(t, 3)...)
	old := testserver.Now().Add(-48 * time.Hour).Truncate(24 * time.Hour).Add(time.Hour)
	nodes[0].WriteJobs(t, old, 1)
	asked := old.Add(time.Second).UnixMilli()
	before := fmt.Sprint(nodes[0].Query(t, "", testserver.SumAndCount, asked))
	sealed := sealAt(t, nodes[0], old).Sets[0].Set
	swapped := func(d admin.SetDetails) bool {
		for _, r := range d.Replicas {
			if r.Serving != "file" || r.Role != admin.RoleCopy {
				return false
			}
		}
		return allWell(d) && d.Sealed != nil && d.Sealed.Checksum != "" && len(d.Reports) > 1
	}
	d := awaitSet(t, nodes[0], sealed, "all replicas to have the file", swapped)
	done := post[admin.Repaired](t, nodes[1], fmt.Sprintf("sets/repair?set=%d&replica=%d", sealed, d.Replicas[0].Replica))
	after := awaitSet(t, nodes[1], sealed, "the copy", func(d admin.SetDetails) bool { return len(d.Replicas) == 3 && d.Replicas[2].Serving == "file" })
	if after.Replicas[2].Replica != done.Added || after.Replicas[2].Files != 1 || after.Replicas[2].FileBytes != int64(after.Sealed.Bytes) {
		t.Errorf("%+v was added: %+v", done, after.Replicas)
	}
	for _, n := range nodes {
		if got := fmt.Sprint(n.Query(t, "", testserver.SumAndCount, asked)); got != before {
			t.Errorf("%s after the repair: %s, before: %s", n.name, got, before)
		}
	}
}

func TestAReplicaIsMadeAnew(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	nodes := startNodes(t, testserver.Now, settings...)
	now := testserver.Now()
	nodes[0].WriteJobs(t, now, 1)
	asked := now.Add(time.Second).UnixMilli()
	before := fmt.Sprint(nodes[0].Query(t, "", testserver.SumAndCount, asked))
	var id quorate.ReplicaSetID
	for _, r := range get[[]admin.LocalSet](t, nodes[0], "sets") {
		if r.State == "open" && r.AppliedIndex > 1 && r.Start <= quorate.FormatTime(now.UnixMilli()) {
			id = r.Set
		}
	}
	d := awaitSet(t, nodes[0], id, "the set to be well", allWell)
	if status, text := nodes[0].RequestAdmin(t, http.MethodPost, fmt.Sprintf("/api/v1/admin/sets/repair?set=%d", id), nil); status != http.StatusBadRequest || !strings.Contains(text, "all replicas of set") {
		t.Errorf("repair of what is well: %d %s", status, text)
	}

	// The loop would do the same, and come first.
	awaitVoters(t, nodes, 3)
	pauseRepairs(t, nodes[0])

	// All three nodes have a replica: the new one takes the old one's node.
	old := d.Replicas[1]
	done := post[admin.Repaired](t, nodes[0], fmt.Sprintf("sets/repair?set=%d&replica=%d", id, old.Replica))
	if done.Removed != old.Replica || done.Added <= old.Replica || done.Node != old.Node {
		t.Errorf("repaired %+v, the old one was %+v", done, old)
	}
	awaitSet(t, nodes[0], id, "the set to be well again", allWell)
	for _, n := range nodes {
		if got := fmt.Sprint(n.Query(t, "", testserver.SumAndCount, asked)); got != before {
			t.Errorf("%s after the repair: %s, before: %s", n.name, got, before)
		}
	}

	// A replica whose log is lost is found without being named.
	at := 2
	lost := get[[]admin.Replica](t, nodes[0], fmt.Sprintf("replicas?set=%d&node=%s", id, settings[at].NodeName))[0].Replica
	if err := nodes[at].Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(settings[at].DataDir, "raft", fmt.Sprintf("%d-%d", id, lost))); err != nil {
		t.Fatal(err)
	}
	settings[at].Cluster.Expect = 0
	nodes[at] = startUnready(t, testserver.Now, settings[at])[0]
	// The node that was started anew does not know that the loop is paused: if it
	// leads, the loop is at it too.
	testwait.Until(t, "the lost replica to be made anew", func() error {
		status, text := nodes[0].RequestAdmin(t, http.MethodPost, fmt.Sprintf("/api/v1/admin/sets/repair?set=%d", id), nil)
		if set := get[admin.SetDetails](t, nodes[0], fmt.Sprintf("describe/set?set=%d", id)); slices.ContainsFunc(set.Members, func(m string) bool { return strings.HasPrefix(m, lost.String()+"@") }) {
			return fmt.Errorf("replica %d is still there: %d %s", lost, status, text)
		}
		return nil
	})
	awaitSet(t, nodes[0], id, "the set to be well after the loss", allWell)
	for _, n := range nodes {
		if got := fmt.Sprint(n.Query(t, "", testserver.SumAndCount, asked)); got != before {
			t.Errorf("%s after the loss: %s, before: %s", n.name, got, before)
		}
	}
}
