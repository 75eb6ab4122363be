package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/quorate/quorate/internal/base/cursor"
	"github.com/quorate/quorate/raftset/record"
)

const (
	voteMagic   = "QRVT"
	voteVersion = 1
)

// The keys under which hashicorp/raft keeps its stable state.
const (
	keyCurrentTerm  = "CurrentTerm"
	keyLastVoteTerm = "LastVoteTerm"
	keyLastVoteCand = "LastVoteCand"
)

// Vote is a replica's current term and its last vote. What the file holds must
// never be older than what the replica has told others.
type Vote struct {
	Term uint64
	// VotedTerm and Candidate are the last vote. Candidate is nil before the
	// first.
	VotedTerm uint64
	Candidate []byte
}

func (f *Files) encodeVote(v Vote) []byte {
	b := binary.AppendUvarint(f.begin(voteMagic, voteVersion), v.Term)
	b = binary.AppendUvarint(b, v.VotedTerm)
	return record.Seal(cursor.AppendBytes(b, v.Candidate))
}

func (f *Files) decodeVote(data []byte) (Vote, error) {
	r, err := f.open(data, voteMagic, voteVersion)
	if err != nil {
		return Vote{}, err
	}
	v := Vote{Term: r.Uvarint(), VotedTerm: r.Uvarint()}
	if candidate := r.Bytes(); len(candidate) != 0 {
		v.Candidate = slices.Clone(candidate)
	}
	if err := r.Finish("vote"); err != nil {
		return Vote{}, err
	}
	if v.VotedTerm > v.Term {
		return Vote{}, record.Damaged("the vote is of term %d, later than the current term %d", v.VotedTerm, v.Term)
	}
	return v, nil
}

// SaveVote replaces the vote file of a replica that does not run.
func (f *Files) SaveVote(v Vote) error {
	return f.Publish(filepath.Join(f.Dir, VoteFile), f.encodeVote(v))
}

// ReadVote reads the vote file.
func (f *Files) ReadVote() (Vote, error) { return read(f, VoteFile, f.decodeVote) }

// Votes is the raft.StableStore of one replica. hashicorp/raft writes a vote in
// two steps, LastVoteTerm and LastVoteCand, and a crash between them would pair
// the new term with the old candidate (hashicorp/raft#661). Votes keeps the
// first step in memory and writes both with the second.
//
// Its methods return once the vote is durable. After an error the caller must
// not write again: which vote a crash would leave is unknown.
type Votes struct {
	files Files

	mu      sync.Mutex // held during a write: the next step must wait for it
	saved   Vote
	pending uint64 // a LastVoteTerm whose LastVoteCand is still to come
}

// OpenVotes opens the vote file of a replica that starts.
func (f *Files) OpenVotes() (*Votes, error) {
	v, err := f.ReadVote()
	if err != nil {
		return nil, err
	}
	return &Votes{files: *f, saved: v, pending: v.VotedTerm}, nil
}

// Term returns the current term, as last saved.
func (s *Votes) Term() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saved.Term
}

// GetUint64 implements raft.StableStore.
func (s *Votes) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case keyCurrentTerm:
		return s.saved.Term, nil
	case keyLastVoteTerm:
		return s.saved.VotedTerm, nil
	}
	return 0, unknownKey(key)
}

// Get implements raft.StableStore.
func (s *Votes) Get(key []byte) ([]byte, error) {
	if string(key) != keyLastVoteCand {
		return nil, unknownKey(key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saved.Candidate, nil
}

// SetUint64 implements raft.StableStore.
func (s *Votes) SetUint64(key []byte, v uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case keyCurrentTerm:
		next := s.saved
		next.Term = v
		return s.saveLocked(next)
	case keyLastVoteTerm:
		s.pending = v
		return nil
	}
	return unknownKey(key)
}

// Set implements raft.StableStore.
func (s *Votes) Set(key, v []byte) error {
	if string(key) != keyLastVoteCand {
		return unknownKey(key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saveLocked(Vote{Term: s.saved.Term, VotedTerm: s.pending, Candidate: slices.Clone(v)})
}

func (s *Votes) saveLocked(v Vote) error {
	if v.Term == s.saved.Term && v.VotedTerm == s.saved.VotedTerm && bytes.Equal(v.Candidate, s.saved.Candidate) {
		return nil
	}
	if err := s.files.SaveVote(v); err != nil {
		return err
	}
	s.saved = v
	return nil
}

func unknownKey(key []byte) error { return fmt.Errorf("the vote file has no key %q", key) }
