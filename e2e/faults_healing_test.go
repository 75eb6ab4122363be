//go:build faults

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// awaitHealed waits, under load, until the cluster can endure the next fault: each node takes
// writes, and has a voter of each group that has caught up.
func (r *trial) awaitHealed() {
	since := time.Now()
	var marks map[uint64]uint64 // by set that is written to: an index that was applied after since
	r.await("the cluster to heal", func() error {
		if err := errors.Join(r.allReady(), r.acked(since, r.nodes...)); err != nil {
			return err
		}
		replicas, err := r.voters()
		if err != nil {
			return err
		}
		if marks == nil {
			if marks, err = r.marks(replicas); err != nil {
				return err
			}
		}
		for _, replica := range replicas {
			if replica.Applied < marks[replica.Set] {
				return fmt.Errorf("%+v has not come to index %d", replica, marks[replica.Set])
			}
		}
		return nil
	})
	r.wholeAt = since
}

// allReady returns an error if a node is not ready, and ends the run if one has ended.
func (r *trial) allReady() (err error) {
	for _, s := range r.nodes {
		if s.hasExited() && s == r.mayEnd {
			r.mayEnd = nil
			r.start(s)
		}
		r.expectRunning(s)
		if status, text := s.within(r.t, 10*time.Second, http.MethodGet, "/-/ready", nil); status != http.StatusOK {
			err = errors.Join(err, fmt.Errorf("%s is not ready: %s", s.name(), text))
		}
	}
	return err
}

func (r *trial) expectRunning(nodes ...*server) {
	for _, s := range nodes {
		if s.hasExited() {
			r.expect(false, "%s has ended by itself (%v): %s", s.name(), s.cmd.ProcessState, s.lastWords(r.t))
		}
	}
}

// acked returns an error unless all writers of some nodes have an acknowledgement for a
// request that they sent after a time.
func (r *trial) acked(since time.Time, by ...*server) error {
	for _, w := range r.load.writers {
		if s := r.nodes[w.number%len(r.nodes)]; slices.Contains(by, s) && !w.ackedSince(since) {
			return fmt.Errorf("%s acknowledges nothing of writer %d", s.name(), w.number)
		}
	}
	return nil
}

// awaitWrites waits until some nodes take writes.
func (r *trial) awaitWrites(by ...*server) {
	since := time.Now()
	r.await(names(by)+" to take writes", func() error {
		r.expectRunning(by...)
		return r.acked(since, by...)
	})
}

// listedReplica is what GET /api/v1/admin/replicas says of one.
type listedReplica struct {
	Set                uint64
	Node, Role, Broken string
	Leader             bool
	Applied            uint64 `json:"applied_index"`
}

// voters returns the replicas of the open sets, if all sets and the metadata have a leader and
// a sound voter on each node.
func (r *trial) voters() ([]listedReplica, error) {
	var nodes []struct{ Name, State, Meta string }
	var replicas []listedReplica
	if err := errors.Join(r.nodes[0].adminData(r.t, "nodes", &nodes), r.nodes[0].adminData(r.t, "replicas", &replicas)); err != nil {
		return nil, err
	}
	var keepers []string
	for _, n := range nodes {
		if n.Meta == "leader" || n.Meta == "voter" {
			keepers = append(keepers, n.Name)
		}
	}
	if slices.Sort(keepers); !slices.Equal(keepers, []string{"node-1", "node-2", "node-3"}) {
		return nil, fmt.Errorf("the nodes are %+v", nodes)
	}
	replicas = slices.DeleteFunc(replicas, func(l listedReplica) bool { return l.Role == "left" || l.Role == "copy" })
	members, led := map[uint64]int{}, map[uint64]bool{}
	for _, l := range replicas {
		if l.Role != "voter" || l.Broken != "" {
			return nil, fmt.Errorf("a replica is %+v", l)
		}
		members[l.Set]++
		led[l.Set] = led[l.Set] || l.Leader
	}
	for set, n := range members {
		if n != len(r.nodes) || !led[set] {
			return nil, fmt.Errorf("set %d has %d voters; it has a leader: %t", set, n, led[set])
		}
	}
	return replicas, nil
}

// marks returns the leader's applied index for each set that is being written to.
func (r *trial) marks(replicas []listedReplica) (map[uint64]uint64, error) {
	var sets []struct {
		Set        uint64
		Start, End time.Time
	}
	if err := r.nodes[0].adminData(r.t, "cluster/sets", &sets); err != nil {
		return nil, err
	}
	marks, now := map[uint64]uint64{}, time.Now()
	for _, set := range sets {
		for _, l := range replicas {
			if l.Set == set.Set && l.Leader && set.Start.Before(now) && set.End.After(now) {
				marks[l.Set] = l.Applied
			}
		}
	}
	return marks, nil
}

// readFrom checks all that a node has from a time on.
func (r *trial) readFrom(ctx context.Context, s *server, from int64) error {
	for _, tenant := range r.load.tenants() {
		if err := r.checker.read(ctx, s.url(""), tenant, from, time.Now().Add(2*time.Hour).UnixMilli()); err != nil {
			return err
		}
	}
	return nil
}
