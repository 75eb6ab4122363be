package router

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
)

// pinMode says which kind of view a set needs. The numbers are those of
// nodeproto.PinSet_Mode.
type pinMode uint8

const (
	// pinConfirmed is for an open set: a view that its leader confirms now. If the set
	// was sealed after the requesting node's map, the sealed file is as good.
	pinConfirmed pinMode = 1
	// pinFile is for a sealed set whose samples are complete only in its file.
	pinFile pinMode = 2
	// pinSealed is for a sealed set: its file, or a replica that is still open and has
	// the same samples. No confirmation is needed, because nothing can be added.
	pinSealed pinMode = 3
	// pinStale is the replica's current state, without a confirmation.
	pinStale pinMode = 4
)

// lag says how far a stale view may be behind. It is zero for a view that is not stale.
type lag struct {
	// stale means that the view was not confirmed.
	stale bool
	// known means that the replica knows a leader.
	known bool
	// entries counts the entries that the replica has not applied yet, although it has
	// them in its log or knows that they are committed.
	entries uint64
}

// pinRequest requests views of a node's replicas of some sets.
type pinRequest struct{ Sets []pinOf }

// pinOf requests a view of one set.
type pinOf struct {
	Set  quorate.ReplicaSetID
	Mode pinMode
	// Deletions are the tenant's deletions for a sealed set in the requesting node's
	// map. The other node's map may differ.
	Deletions []wire.NumberedDeletion
}

func (r pinRequest) message() *nodeproto.PinRequest {
	m := &nodeproto.PinRequest{}
	for _, s := range r.Sets {
		set := &nodeproto.PinSet{Set: uint64(s.Set), Mode: nodeproto.PinSet_Mode(s.Mode)}
		for _, d := range s.Deletions {
			set.Deletions = append(set.Deletions, &nodeproto.NumberedDeletion{Id: d.ID, Deletion: d.Deletion.Append(nil)})
		}
		m.Sets = append(m.Sets, set)
	}
	return m
}

func readPinRequest(m *nodeproto.PinRequest) (r pinRequest, err error) {
	r.Sets = make([]pinOf, len(m.GetSets()))
	for i, set := range m.GetSets() {
		s := &r.Sets[i]
		s.Set, s.Mode = quorate.ReplicaSetID(set.GetSet()), pinMode(set.GetMode())
		if set.GetMode() < nodeproto.PinSet_CONFIRMED || set.GetMode() > nodeproto.PinSet_STALE {
			return pinRequest{}, fmt.Errorf("%w: a view of set %v in mode %v", errMessage, s.Set, set.GetMode())
		}
		for _, d := range set.GetDeletions() {
			deletion, err := wire.DecodeDeletion(d.GetDeletion())
			if err != nil {
				return pinRequest{}, fmt.Errorf("%w: deletion %d: %w", errMessage, d.GetId(), err)
			}
			s.Deletions = append(s.Deletions, wire.NumberedDeletion{ID: d.GetId(), Deletion: deletion})
		}
	}
	return r, nil
}

// pinAnswer is the response for one set of a pinRequest. Responses come in any order.
type pinAnswer struct {
	Position int // in the request
	View     uint64
	Lag      lag
	Refusal  *refusal // nil when there is a view
}

func (a pinAnswer) message() *nodeproto.PinResponse {
	m := &nodeproto.PinResponse{Position: uint32(a.Position)}
	if a.Refusal != nil {
		m.Refusal = a.Refusal.message()
		return m
	}
	m.View, m.Stale, m.LeaderKnown, m.EntriesBehind = a.View, a.Lag.stale, a.Lag.known, a.Lag.entries
	return m
}

// readPinAnswer reads an answer of a node.
func readPinAnswer(b []byte, node quorate.NodeID) (a pinAnswer, err error) {
	var m nodeproto.PinResponse
	if err := proto.Unmarshal(b, &m); err != nil {
		return a, fmt.Errorf("%w: answer with a view: %w", errMessage, err)
	}
	a.Position = int(m.GetPosition())
	if m.GetRefusal() != nil {
		a.Refusal, err = readRefusal(m.GetRefusal(), node)
		return a, err
	}
	a.View, a.Lag = m.GetView(), lag{stale: m.GetStale(), known: m.GetLeaderKnown(), entries: m.GetEntriesBehind()}
	return a, nil
}
