package raftset

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/raftset/logstore"
	"github.com/quorate/quorate/raftset/record"
)

// Salvager takes what Salvage can read of a replica.
type Salvager interface {
	// Load takes the manifest's payload and index, or nil and 0 if the manifest cannot
	// be read. It returns the index after which it wants the log. An error ends Salvage.
	Load(ctx context.Context, payload []byte, index uint64) (after uint64, err error)
	// Apply takes the next command that can be read. If gap is set, entries before it
	// are missing.
	Apply(e quorate.LogEntry, gap bool)
}

// Salvage reads the manifest and the log in dir, which may have any name, and changes
// nothing. No process may be writing there. It goes on after damage, and tells lost what
// it cannot read. The last entries of a log may never have been committed.
//
// The error is the context's or that of Load.
func Salvage(ctx context.Context, dir string, set quorate.ReplicaSetID, replica quorate.ReplicaID, to Salvager, lost func(error)) (err error) {
	s := &salvage{dir: dir, to: to, lost: lost}
	m, err := readManifest(filepath.Join(dir, manifestFile))
	if err == nil && (m.set != set || m.replica != replica) {
		err = record.Damaged("the manifest belongs to set %d, replica %d", m.set, m.replica)
	}
	if err != nil {
		s.Problem(manifestFile, -1, err)
		m = &manifest{}
	}
	s.manifest = m
	if s.last, err = to.Load(ctx, m.payload, m.index); err != nil {
		return err
	}
	files := &logstore.Files{Dir: dir, Set: set, Replica: replica}
	if _, err := files.VerifyLog(ctx, s); err != nil && ctx.Err() == nil {
		s.Problem(logDir, -1, err)
	}
	if mark, err := files.ReadMark(); err == nil && s.last < mark.Index && ctx.Err() == nil {
		s.Problem(logDir, -1, fmt.Errorf("entries %d to %d are missing", s.last+1, mark.Index))
	}
	return ctx.Err()
}

// salvage is the logstore.Visitor of Salvage.
type salvage struct {
	dir      string
	to       Salvager
	lost     func(error)
	manifest *manifest
	// last is the index of the last entry that was read or is not wanted.
	last uint64
	// gap means that entries are missing since the last command.
	gap bool
	// foreign means that the log does not continue the manifest.
	foreign bool
}

// Entry implements logstore.Visitor.
func (s *salvage) Entry(file string, offset int64, l *raft.Log, _ bool) {
	if l.Index == s.manifest.index && l.Term != s.manifest.term {
		// The refs of another history would put samples into wrong series.
		s.foreign = true
		s.Problem(file, offset, errors.New("the log does not continue the manifest, and is not read"))
	}
	if l.Index <= s.last || s.foreign {
		return
	}
	if l.Index > s.last+1 {
		s.gap = true
		s.Problem(logDir, -1, fmt.Errorf("entries %d to %d are missing", s.last+1, l.Index-1))
	}
	s.last = l.Index
	if l.Type == raft.LogCommand && !isFence(l.Data) {
		s.to.Apply(quorate.LogEntry{Index: l.Index, Term: l.Term, Data: l.Data}, s.gap)
		s.gap = false
	}
}

// Problem implements logstore.Visitor.
func (s *salvage) Problem(file string, offset int64, what error) {
	if offset >= 0 {
		what = fmt.Errorf("at offset %d: %w", offset, what)
	}
	s.lost(fmt.Errorf("%s: %w", filepath.Join(s.dir, file), what))
}

// Note implements logstore.Visitor. What a start repairs by itself is no loss.
func (*salvage) Note(string, int64, error) {}
