package admin

import (
	"context"
	"net/http"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
)

// transferTimeout bounds the transfer of a set's leadership.
const transferTimeout = 15 * time.Second

// Transferred is the response of POST /api/v1/admin/sets/transfer.
type Transferred struct {
	Set     quorate.ReplicaSetID `json:"set"`
	Replica quorate.ReplicaID    `json:"replica"`
	// Already means that the replica was the leader before.
	Already bool `json:"already,omitempty"`
}

// transfer asks the leader of a set to transfer the leadership.
func (a *memberAPI) transfer(r *http.Request) (any, error) {
	id, err := parseNumber[quorate.ReplicaSetID](r, "set")
	if err != nil {
		return nil, err
	}
	replica, err := parseNumber[quorate.ReplicaID](r, "replica")
	if err != nil {
		return nil, err
	}
	set := a.client.Map().Set(id)
	if set == nil {
		return nil, quorate.Errorf(quorate.NotFound, "set %d does not exist", id)
	}
	if !set.HasMember(replica) {
		return nil, quorate.Errorf(quorate.NotFound, "set %d has no replica %d; it has %s", id, replica, listedMembers(set.Members))
	}
	done := Transferred{Set: id, Replica: replica}
	leader, ok := a.leaderOf(r.Context(), id)
	switch {
	case !ok:
		return nil, quorate.Errorf(quorate.Unavailable, "nobody is known to lead set %d", id)
	case leader.Replica == replica:
		done.Already = true
		return done, nil
	case leader.Node == a.self:
		err = a.handOver(r.Context(), id, replica)
	default:
		err = a.cluster.ask(r.Context(), leader.Node, methodTransfer, &nodeproto.TransferRequest{Set: uint64(id), Replica: uint64(replica)}, &emptypb.Empty{})
	}
	return done, err
}

// handOver transfers the leadership of a set that this node leads to another replica.
func (a *memberAPI) handOver(ctx context.Context, set quorate.ReplicaSetID, to quorate.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	return a.local.TransferLeadership(ctx, set, to)
}

// leaderOf returns the replica that claims to lead a set in the newest term.
func (a *memberAPI) leaderOf(ctx context.Context, set quorate.ReplicaSetID) (leader metasvc.Member, ok bool) {
	term := uint64(0)
	for _, r := range a.cluster.gatherReplicas(ctx, set, nil) {
		if r.Leader && r.Term >= term {
			leader, term, ok = metasvc.Member{Node: r.on, Replica: r.Replica}, r.Term, true
		}
	}
	return leader, ok
}
