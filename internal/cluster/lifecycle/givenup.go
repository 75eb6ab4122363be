package lifecycle

import (
	"context"
	"time"

	"github.com/quorate/quorate/metasvc"
)

// A replica may be a voter already when its join is given up. Its set may then need its vote to elect the
// leader that removes it, and may elect the replica itself. So it runs until it has left (PROTOCOL 4).

// dueOfGivenUpLocked lists the due tasks of the replicas whose join was given up.
func (m *Manager) dueOfGivenUpLocked(current *metasvc.Map, now time.Time) (due []task) {
	for set, id := range current.GivenUpOn(m.cfg.Node) {
		if m.table.replicas[set.ID] == nil {
			m.table.replicas[set.ID] = newReplica(set.ID, id)
		}
		r := m.table.replicas[set.ID]
		if r.id != id || r.busy {
			continue
		}
		if what := givenUpWork(m.nextLocked(current, set, r, now)); what != workNone {
			if t := m.newTask(what, set, r); t.harmless() || !current.Loaded() {
				due = append(due, t)
			}
		}
	}
	return due
}

// givenUpWork returns what such a replica does in the place of a member's task. It creates and fetches nothing.
func givenUpWork(ofMember work) work {
	switch ofMember {
	case workOpen:
		return workOpenGivenUp
	case workReopen, workMembers:
		return ofMember
	default:
		return workNone
	}
}

// openGivenUp opens a replica if it has a log. Without one, it has never voted.
func (m *Manager) openGivenUp(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	there, err := m.cfg.Host.Exists(r.set, r.id)
	if err != nil {
		return err
	}
	if !there {
		return errNotYet
	}
	return m.open(ctx, set, r)
}
