package admin

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
)

// silentFor is the largest age at which a heartbeat still says who leads.
const silentFor = 10 * time.Second

// clusterBeats returns each node's last heartbeat from the metadata leader. It returns
// none if the leader cannot be asked.
func (a *API) clusterBeats(ctx context.Context) map[quorate.NodeID]metasvc.Heartbeat {
	list := a.beatList(ctx)
	beats := make(map[quorate.NodeID]metasvc.Heartbeat, len(list))
	for _, beat := range list {
		beats[beat.Node] = beat
	}
	return beats
}

func (a *API) beatList(ctx context.Context) []metasvc.Heartbeat {
	switch leader := a.metadata.Leader(); leader {
	case a.self:
		return heard(a.metadata.Heartbeats())
	case quorate.NodeID{}:
		return nil
	default:
		return a.askBeats(ctx, leader)
	}
}

// heard removes the entries of nodes that only got a response and sent no heartbeat.
func heard(beats []metasvc.Heartbeat) []metasvc.Heartbeat {
	return slices.DeleteFunc(beats, func(b metasvc.Heartbeat) bool { return b.Received.IsZero() })
}

// askBeats asks a node for the heartbeats that it has received.
func (a *API) askBeats(ctx context.Context, node quorate.NodeID) (beats []metasvc.Heartbeat) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var answer nodeproto.HeardResponse
	if err := a.ask(ctx, node, methodBeats, &emptypb.Empty{}, &answer); err != nil {
		a.logger.Debug("heartbeats are not known", "node", node, "err", err)
		return nil
	}
	for _, h := range answer.GetHeartbeats() {
		beat, err := metasvc.ReadHeartbeat(h.GetHeartbeat())
		if err != nil {
			a.logger.Warn("heartbeat cannot be read", "node", node, "err", err)
			continue
		}
		beat.Received = a.now().Add(-time.Duration(h.GetAgeNs()))
		beats = append(beats, beat)
	}
	return beats
}

// leaderSince returns how long the metadata leader has led. known is false if there is
// no leader, or if it does not respond.
func (a *API) leaderSince(ctx context.Context) (d time.Duration, known bool) {
	leader := a.metadata.Leader()
	if leader == (quorate.NodeID{}) {
		return 0, false
	}
	answer, err := a.askControl(ctx, leader, controlRequest{What: "tenure"})
	if err == nil {
		err = json.Unmarshal(answer, &d)
	}
	if err != nil {
		a.logger.Debug("since when the metadata leader leads is not known", "node", leader, "err", err)
	}
	return d, err == nil
}

// leadersOf returns the leader of each set, and its broken replicas.
func leadersOf(beats map[quorate.NodeID]metasvc.Heartbeat, now time.Time) (leaders map[quorate.ReplicaSetID]string, broken map[quorate.ReplicaSetID][]string) {
	leaders, broken = make(map[quorate.ReplicaSetID]string), make(map[quorate.ReplicaSetID][]string)
	for node, beat := range beats {
		for _, s := range beat.Sets {
			member := listedMember(metasvc.Member{Node: node, Replica: s.Replica})
			if s.Leads && now.Sub(beat.Received) < silentFor {
				leaders[s.Set] = member
			}
			if s.Broken {
				broken[s.Set] = append(broken[s.Set], member+": "+s.Why)
			}
		}
	}
	return leaders, broken
}
