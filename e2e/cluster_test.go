package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// cluster is several servers on this machine.
type cluster struct {
	nodes []*server
	join  string
}

// startCluster starts nodes that found a cluster together, and waits until it is
// whole.
func startCluster(t *testing.T, size int, settings string) *cluster {
	t.Helper()
	c := newCluster(t, size, settings)
	c.found(t)
	return c
}

// newCluster makes the founders of a cluster, which are to be started.
func newCluster(t *testing.T, size int, settings string) *cluster {
	t.Helper()
	c := &cluster{}
	peers := make([]string, size)
	for i := range peers {
		peers[i] = testport.FreeAddress(t)
	}
	c.join = strings.Join(peers, ",")
	for i := range size {
		s := c.newNode(t, i+1, settings)
		s.peer = peers[i]
		s.args = append(s.args, fmt.Sprintf("--cluster.expect=%d", size))
		c.nodes = append(c.nodes, s)
	}
	return c
}

// found starts the founders, and waits until the cluster is whole.
func (c *cluster) found(t *testing.T) {
	t.Helper()
	for _, s := range c.nodes {
		s.start(t)
	}
	c.awaitWhole(t)
}

// newNode makes a node that is to be started.
func (c *cluster) newNode(t *testing.T, number int, settings string) *server {
	t.Helper()
	s := &server{
		binary: buildQuorate(t), dir: t.TempDir(), address: testport.FreeAddress(t), admin: testport.FreeAddress(t), peer: testport.FreeAddress(t),
		args: []string{fmt.Sprintf("--node.name=node-%d", number), "--cluster.join=" + c.join, "--buckets.replicas=3"},
	}
	if err := os.WriteFile(filepath.Join(s.dir, "quorate.yml"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// add starts a node that joins the cluster.
func (c *cluster) add(t *testing.T, settings string) *server {
	t.Helper()
	s := c.newNode(t, len(c.nodes)+1, settings)
	c.nodes = append(c.nodes, s)
	s.start(t)
	s.waitReady(t, s.url("/-/ready"))
	return s
}

// awaitReady waits until the given nodes, or all, are ready.
func (c *cluster) awaitReady(t *testing.T, nodes ...*server) {
	t.Helper()
	if len(nodes) == 0 {
		nodes = c.nodes
	}
	for _, s := range nodes {
		s.waitReady(t, s.url("/-/ready"))
	}
}

// awaitWhole waits until all nodes are ready and the metadata kept by three. A
// new cluster takes writes when two have them; while so, it endures no loss.
func (c *cluster) awaitWhole(t *testing.T) {
	t.Helper()
	c.awaitReady(t)
	c.awaitMeta(t, "three replicas of the metadata", func(nodes []metaNode) bool {
		keepers := 0
		for _, n := range nodes {
			if n.Meta == "leader" || n.Meta == "voter" {
				keepers++
			}
		}
		return keepers >= 3
	})
}

// metaLeader is the node that leads the metadata.
func (c *cluster) metaLeader(t *testing.T) (leader *server) {
	t.Helper()
	c.awaitMeta(t, "a leader of the metadata", func(nodes []metaNode) bool {
		i := slices.IndexFunc(nodes, func(n metaNode) bool { return n.Meta == "leader" })
		if i < 0 {
			return false
		}
		leader = c.nodes[slices.IndexFunc(c.nodes, func(s *server) bool { return s.name() == nodes[i].Name })]
		return true
	})
	return leader
}

// lead hands the leadership of all open sets to a node.
func (c *cluster) lead(t *testing.T, s *server) {
	t.Helper()
	name := "@" + s.name()
	testwait.Until(t, s.args[0]+" to lead all sets", every(500*time.Millisecond, func() error {
		var errs []error
		for _, set := range s.clusterSets(t) {
			if set.State != "open" || strings.HasSuffix(set.Leader, name) {
				continue
			}
			for _, m := range set.Members {
				if replica, ok := strings.CutSuffix(m, name); ok {
					url := s.adminURL(fmt.Sprintf("sets/transfer?set=%d&replica=%s", set.Set, replica))
					status, body := post(t, url)
					errs = append(errs, fmt.Errorf("set %d is led by %s; transfer: %d %s", set.Set, set.Leader, status, body))
				}
			}
		}
		return errors.Join(errs...)
	}))
}

// metaNode is what a node is to the metadata.
type metaNode struct{ Name, Meta string }

// awaitMeta waits until what the first node says of all is as it is to be.
func (c *cluster) awaitMeta(t *testing.T, what string, as func([]metaNode) bool) {
	t.Helper()
	testwait.Until(t, what, every(100*time.Millisecond, func() error {
		var nodes []metaNode
		if err := c.nodes[0].adminData(t, "nodes", &nodes); err != nil {
			return err
		}
		if !as(nodes) {
			return fmt.Errorf("the nodes are %v", nodes)
		}
		return nil
	}))
}

// writeURLs are where the nodes take writes.
func (c *cluster) writeURLs() []string {
	urls := make([]string, len(c.nodes))
	for i, s := range c.nodes {
		urls[i] = s.url("/api/v1/write")
	}
	return urls
}

// adminData gets an answer's data from the admin listener of a node.
func (s *server) adminData(t *testing.T, path string, data any) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Deadline)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.adminURL(path), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Status != "success" {
		return errors.New(answer.Error)
	}
	return nil
}

// replicaChecksum is what GET /api/v1/admin/checksums says of one replica.
type replicaChecksum struct {
	Set      uint64 `json:"set"`
	Replica  uint64 `json:"replica"`
	Applied  uint64 `json:"applied_index"`
	Samples  uint64 `json:"samples"`
	Checksum string `json:"checksum"`
}

// awaitEqualReplicas waits until all replicas of each set have the same checksum,
// and returns how many sets were compared. At one index it must not differ.
func (c *cluster) awaitEqualReplicas(t *testing.T, replicas int) (sets int) {
	t.Helper()
	testwait.Until(t, "the replicas to be equal", every(100*time.Millisecond, func() (err error) {
		if sets, err = c.compareReplicas(t, replicas); errors.Is(err, errDiverged) {
			t.Fatal(err)
		}
		return err
	}))
	return sets
}

var errDiverged = errors.New("replicas differ at one index")

// compareReplicas returns the number of sets if each has so many replicas with the same
// checksum.
func (c *cluster) compareReplicas(t *testing.T, replicas int) (sets int, err error) {
	t.Helper()
	bySet := map[uint64][]replicaChecksum{}
	for _, s := range c.nodes {
		if s.hasExited() {
			continue
		}
		var list []replicaChecksum
		if err := s.adminData(t, "checksums", &list); err != nil {
			return 0, err
		}
		for _, r := range list {
			bySet[r.Set] = append(bySet[r.Set], r)
		}
	}
	for set, list := range bySet {
		if len(list) != replicas {
			return 0, fmt.Errorf("set %d has %d replicas, want %d", set, len(list), replicas)
		}
		for _, r := range list[1:] {
			if r.Applied == list[0].Applied && r.Checksum != list[0].Checksum {
				return 0, fmt.Errorf("set %d: %w: %+v", set, errDiverged, list)
			}
			// One that was made from a manifest counts entries that hold no
			// command; what it holds is what tells.
			if r.Checksum != list[0].Checksum {
				return 0, fmt.Errorf("set %d: the replicas stand at %+v", set, list)
			}
		}
	}
	return len(bySet), nil
}

// check reads everything back from each node that runs and reports what is wrong.
func (c *cluster) check(t *testing.T, l *load) (found readBack) {
	t.Helper()
	for _, s := range c.nodes {
		if s.hasExited() {
			continue
		}
		found = l.check(t, s.url(""))
		found.report(t)
		if t.Failed() {
			t.Fatalf("read from %s", s.args[0])
		}
	}
	return found
}
