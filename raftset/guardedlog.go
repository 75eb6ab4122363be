package raftset

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftset/logstore"
)

// logStandIn is the type of an entry of which only index and term are known; see flushed and skim.
const logStandIn raft.LogType = math.MaxUint8

// maxSmallAppend is the size up to which the time of an append is mostly that of its sync. The time of a larger
// one says more about the load than about the disk.
const maxSmallAppend = 64 << 10

// guardedLog is the raft.LogStore that Raft sees: a log whose first failure
// stops the replica, and which the parts of the replica follow.
type guardedLog struct {
	*logstore.Log
	guard     *guard
	append    writer
	manifests *manifestStore
	replay    *replay
	skim      *skim
	metrics   *metrics
	roster    *roster
	pace      *pace
	synced    func(time.Duration) // HostConfig.Synced

	// bytes counts the data of the commands that were in the log when the
	// replica opened, and of all stored since.
	bytes   atomic.Int64
	catchUp *catchUp
	// followed keeps the end of the log for those who read it (Group.Applied).
	followed follows
	// grown is set once an entry was stored since the replica opened. appends
	// counts for the whole host.
	grown   atomic.Bool
	appends *atomic.Uint64
}

// GetLog implements raft.LogStore. An entry that cannot be read stops the
// replica: the library would panic when it is a committed one.
func (s *guardedLog) GetLog(index uint64, l *raft.Log) error {
	if err := s.guard.err(); err != nil {
		return s.guard.park(err)
	}
	running := s.guard.running.Load()
	if running {
		s.replay.wait(index)
	} else if s.skim.standsIn(index, l) {
		return nil
	}
	err := s.Log.GetLog(index, l)
	switch {
	case err == nil:
		// What NewRaft reads, it reads for configurations, not to be applied.
		if running && l.Type == raft.LogCommand {
			s.replay.read(index, len(l.Data))
		}
		return nil
	case errors.Is(err, logstore.ErrClosed):
		// The library's metrics goroutine may look in once more after Close.
		return err
	case errors.Is(err, raft.ErrLogNotFound):
		return s.flushed(index, l, err)
	}
	err = fmt.Errorf("read the log: %w", err)
	s.guard.fail(err)
	return s.guard.park(err)
}

// flushed stands in for the entry at the manifest's index when the log begins
// right behind it. Who follows is asked for its term when the entry that comes
// next is another leader's; the library does not look at its snapshot then and
// refuses, and all that a leader can offer to one who refuses is its own
// manifest, which may be older than this one.
//
// A leader sends an entry only with the one before, which is not here. But the
// deletion may come between these two reads. So the stand-in has a type that no
// member accepts (checkReceived), and the leader's next attempt sends the manifest.
func (s *guardedLog) flushed(index uint64, l *raft.Log, notFound error) error {
	m := s.manifests.current()
	if index != m.index || index == genesisIndex {
		return notFound
	}
	*l = raft.Log{Index: m.index, Term: m.term, Type: logStandIn}
	return nil
}

// StoreLog implements raft.LogStore.
func (s *guardedLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It may return its error: the library then
// steps down without acknowledging anything.
func (s *guardedLog) StoreLogs(logs []*raft.Log) error {
	if len(logs) > 0 {
		s.pace.store(logs[len(logs)-1].Index)
	}
	start := time.Now()
	if err := s.append(func() error { return s.Log.StoreLogs(logs) }); err != nil {
		return err
	}
	s.grown.Store(true)
	s.appends.Add(1)
	took := time.Since(start)
	s.metrics.storeSeconds.Observe(took.Seconds())
	if err := s.roster.stored(logs); err != nil {
		s.guard.fail(err)
		return err
	}
	size := 0
	for _, l := range logs {
		size += len(l.Data)
	}
	s.bytes.Add(int64(size))
	if s.synced != nil && size <= maxSmallAppend {
		s.synced(took)
	}
	return nil
}

// DeleteRange implements raft.LogStore.
func (s *guardedLog) DeleteRange(from, to uint64) error { return s.guarded(from, to, s.deleteRange) }

// guarded deletes entries by a function, and stops the replica if that fails.
func (s *guardedLog) guarded(from, to uint64, remove func(from, to uint64) error) error {
	if err := s.guard.err(); err != nil {
		return err
	}
	if err := remove(from, to); err != nil {
		err = fmt.Errorf("delete log entries %d to %d: %w", from, to, err)
		s.guard.fail(err)
		return err
	}
	return nil
}

func (s *guardedLog) deleteRange(from, to uint64) error {
	first, last, err := s.Bounds()
	if err != nil {
		return err
	}
	if from <= first {
		if to, err = s.leave(to, last); err != nil || to < from {
			return err
		}
	}
	if to < last {
		return s.Log.DeleteRange(from, to)
	}
	return s.deleteEnd(from, to)
}

// deleteEnd deletes entries up to the log's last one.
func (s *guardedLog) deleteEnd(from, to uint64) error {
	if err := s.Log.DeleteRange(from, to); err != nil {
		return err
	}
	s.roster.truncated(from, to)
	s.catchUp.truncated(from)
	return nil
}

// leave returns up to where a deletion of the log's start, asked for up to to,
// shall go. Only the flushed start of a log that continues the manifest is
// spared: of one that an installed manifest replaces nothing may stay.
func (s *guardedLog) leave(to, last uint64) (uint64, error) {
	m := s.manifests.current()
	if len(s.roster.latest().servers) < 2 && !s.followed.recently() || to > m.index {
		return to, nil
	}
	if to >= last {
		var l raft.Log
		// The entry is missing if the installation of a manifest has just deleted the log.
		if err := s.Log.GetLog(last, &l); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
			return 0, err
		}
		if last != m.index || l.Term != m.term {
			return to, nil
		}
	}
	if keep := s.Trailing(); keep <= to {
		return keep - min(keep, 1), nil
	}
	return to, nil
}
