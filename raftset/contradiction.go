package raftset

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/base/durable"
)

// checkAppend notes what an append shows of its leader's disk. It stops the replica
// if the append contradicts a committed entry. The library would cut the log there,
// and the state machine would skip the new entries as applied.
func (g *Group) checkAppend(leader Member, r *raft.AppendEntriesRequest) error {
	if r.Term < g.raft.CurrentTerm() {
		return nil // the library refuses it
	}
	g.seen.note(leader.Replica, position{term: r.Term, index: r.PrevLogEntry + uint64(len(r.Entries))})
	// The library itself compares the entry before with the end of the log. After a
	// mismatch, the leader goes back by one entry.
	if r.PrevLogEntry == 0 && len(r.Entries) == 0 || r.PrevLogEntry >= g.committed() {
		return nil
	}
	if err := g.checkCommitted(leader, position{term: r.PrevLogTerm, index: r.PrevLogEntry}); err != nil {
		return err
	}
	for _, l := range r.Entries {
		if err := g.checkCommitted(leader, position{term: l.Term, index: l.Index}); err != nil {
			return err
		}
	}
	return nil
}

// committed returns up to where this replica knows its log to be committed.
func (g *Group) committed() uint64 { return max(g.raft.CommitIndex(), g.manifests.current().index) }

// checkCommitted stops the replica if a leader has another entry than the one that is
// committed here at the same index.
func (g *Group) checkCommitted(leader Member, theirs position) error {
	if theirs.index == 0 || theirs.index > g.committed() {
		return nil
	}
	// Of an entry that is deleted, it is known that its term is at most the manifest's.
	own := g.termAt(theirs.index)
	if m := g.manifests.current(); own == theirs.term || own == 0 && (theirs.term <= m.term || theirs.index > m.index) {
		return nil
	}
	return g.contradict(fmt.Sprintf("the leader on node %s has %v, and another entry is committed here", leader.Node.Name, theirs))
}

// contradict stops the replica for ever, with its log as it is (PROTOCOL 34). The next
// Open quarantines it.
func (g *Group) contradict(why string) error {
	err := contradiction(why)
	// If the file cannot be written, the next start finds the contradiction again.
	g.guard.fail(errors.Join(err, durable.WriteFile(filepath.Join(g.dir(), divergedFile), []byte(why+"\n"))))
	return refuse(refusedStopped)
}

func contradiction(why string) error {
	return fmt.Errorf("%w: %s; disks of this cluster went back in time", ErrDiverged, why)
}

// checkContradicted refuses to open a replica whose log was contradicted.
func checkContradicted(dir string) error {
	why, err := os.ReadFile(filepath.Join(dir, divergedFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return contradiction(string(bytes.TrimSpace(why)))
}

// checkUnused marks a doubted replica as contradicted if it has run, although its set is
// only forming. It is from metadata that went back in time, and its IDs were given again.
func (h *Host) checkUnused(dir string, m *manifest) error {
	if !isMarked(dir, doubtedFile) {
		return nil
	}
	if started, err := h.hasStarted(dir, m); err != nil || !started {
		return err
	}
	return durable.WriteFile(filepath.Join(dir, divergedFile), []byte("the metadata do not know that this replica has run\n"))
}
