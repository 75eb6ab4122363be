package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/metasvc"
)

// The methods that nodes use for administration. internal/nodeproto/node.proto lists
// their messages.
const (
	methodBeats       = "node.beats"
	methodTransfer    = "node.transfer"
	methodChecksums   = "node.checksums"
	methodReplicas    = "node.replicas"
	methodRemains     = "node.remains"
	methodControl     = "node.control"
	methodCosts       = "node.costs"
	methodLedgers     = "node.ledgers"
	methodVitals      = "node.vitals"
	methodForwards    = "node.forwarders"
	methodReport      = "node.report"
	methodMemory      = "node.memory"
	methodStanding    = "node.standing"
	methodMayStop     = "node.maystop"
	methodQueries     = "node.queries"
	methodCancelQuery = "node.cancelquery"
	methodDiscard     = "node.discard"
)

// askTimeout bounds a request to another node for a listing.
const askTimeout = 2 * time.Second

// handlePeers registers the handlers for requests of other nodes.
func (a *API) handlePeers(peers Peers) {
	show := func(method string, data func() any) {
		peers.Handle(method, nodeproto.Answer(func(context.Context, quorate.NodeID, *emptypb.Empty) (*nodeproto.AdminResponse, error) {
			return shown(data(), nil)
		}))
	}
	show(methodCosts, func() any { return a.costs.localCosts() })
	show(methodForwards, func() any { return a.cluster.report().Forwarders })
	show(methodReport, func() any { return a.cluster.report() })
	show(methodMemory, func() any { return a.watcher.memory.Memory() })
	peers.Handle(methodLedgers, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, tenant *wrapperspb.UInt64Value) (*nodeproto.AdminResponse, error) {
		return shown(a.costs.localLedgers(quorate.TenantID(tenant.GetValue())), nil)
	}))
	peers.Handle(methodBeats, nodeproto.Answer(a.cluster.answerBeats))
	peers.Handle(methodTransfer, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.TransferRequest) (*emptypb.Empty, error) {
		return &emptypb.Empty{}, a.membership.handOver(ctx, quorate.ReplicaSetID(r.GetSet()), quorate.ReplicaID(r.GetReplica()))
	}))
	peers.Handle(methodControl, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, r *nodeproto.ControlRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.cluster.control(controlRequest{What: r.GetWhat(), Loop: r.GetLoop()}))
	}))
	peers.Handle(methodReplicas, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, r *nodeproto.InspectRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.cluster.replicaStatuses(r), nil)
	}))
	peers.Handle(methodRemains, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.ReplicaRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.recovery.localRemains(ctx, r))
	}))
	peers.Handle(methodQueries, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, r *nodeproto.QueriesRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.queries.localQueries(r), nil)
	}))
	peers.Handle(methodCancelQuery, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, r *nodeproto.CancelQueryRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.queries.cancelHere(r.GetId()), nil)
	}))
	peers.Handle(methodVitals, nodeproto.Answer(func(_ context.Context, _ quorate.NodeID, r *nodeproto.VitalsRequest) (*nodeproto.AdminResponse, error) {
		_, values := a.vitals.vital.Since(time.UnixMilli(r.GetFromMs()), int(r.GetValues()))
		return shown(values, nil)
	}))
	peers.Handle(methodChecksums, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.InspectRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.sets.localChecksums(ctx, quorate.ReplicaSetID(r.GetSet())))
	}))
	peers.Handle(methodDiscard, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, _ *emptypb.Empty) (*nodeproto.AdminResponse, error) {
		return shown(a.sets.discardHere(ctx))
	}))
	peers.Handle(methodStanding, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, _ *emptypb.Empty) (*nodeproto.AdminResponse, error) {
		return shown(a.stops.standing(ctx), nil)
	}))
	peers.Handle(methodMayStop, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.MayStopRequest) (*nodeproto.AdminResponse, error) {
		return shown(a.stops.mayStop(ctx, r.GetReserve()), nil)
	}))
}

// shown returns a response with data for an operator.
func shown(data any, err error) (*nodeproto.AdminResponse, error) {
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(data)
	return &nodeproto.AdminResponse{Json: b}, err
}

// inspector finds out what the map does not say: the heartbeats and control loops of the metadata
// leader, and what each node reports about itself and its replicas.
type inspector struct {
	self     quorate.NodeID
	client   *metasvc.Client
	metadata MetadataGroup
	local    Replicas
	peers    Peers
	report   func() problems.Report
	now      func() time.Time
	logger   *slog.Logger
}

// ask sends a request to another node.
func (in *inspector) ask(ctx context.Context, node quorate.NodeID, method string, request, response proto.Message) error {
	return nodeproto.Call(request, response, func(b []byte) ([]byte, error) { return in.peers.Call(ctx, node, method, b) })
}

// askShown requests data for an operator from another node, and reads them into data.
func (in *inspector) askShown(ctx context.Context, node quorate.NodeID, method string, request proto.Message, data any) error {
	var answer nodeproto.AdminResponse
	if err := in.ask(ctx, node, method, request, &answer); err != nil {
		return err
	}
	if err := json.Unmarshal(answer.GetJson(), data); err != nil {
		return fmt.Errorf("%s of node %s: %w", method, node.Name, err)
	}
	return nil
}

// nodesOf returns the nodes that are not removed.
func nodesOf(m *metasvc.Map) (nodes []quorate.NodeID) {
	for _, node := range m.Nodes() {
		if node.State != metasvc.NodeRemoved {
			nodes = append(nodes, node.ID)
		}
	}
	return nodes
}

// others returns the other nodes of the cluster.
func (in *inspector) others() []quorate.NodeID {
	return slices.DeleteFunc(nodesOf(in.client.Map()), func(node quorate.NodeID) bool { return node == in.self })
}

// askEach asks nodes in parallel, for at most askTimeout. Each node is in one of the results.
func askEach[T any](ctx context.Context, nodes []quorate.NodeID, ask func(context.Context, quorate.NodeID) (T, error)) (answers map[quorate.NodeID]T, failed map[quorate.NodeID]error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers, failed = make(map[quorate.NodeID]T), make(map[quorate.NodeID]error)
	var mu sync.Mutex // guards answers and failed
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() {
			data, err := ask(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[node] = err
				return
			}
			answers[node] = data
		})
	}
	all.Wait()
	return answers, failed
}

// askNodes sends the same request to other nodes. It returns their data, and why some did not answer.
func askNodes[T any](ctx context.Context, in *inspector, nodes []quorate.NodeID, method string, request proto.Message) ([]T, map[quorate.NodeID]error) {
	answers, failed := askEach(ctx, nodes, func(ctx context.Context, node quorate.NodeID) (data T, err error) {
		err = in.askShown(ctx, node, method, request, &data)
		return data, err
	})
	return slices.Collect(maps.Values(answers)), failed
}

// namesOf returns the sorted names of the nodes that did not answer.
func namesOf(failed map[quorate.NodeID]error) []string {
	names := []string{}
	for node := range failed {
		names = append(names, node.Name)
	}
	slices.Sort(names)
	return names
}

// heardLately returns the other nodes that can be expected to answer.
func (in *inspector) heardLately(beats map[quorate.NodeID]metasvc.Heartbeat) []quorate.NodeID {
	return slices.DeleteFunc(in.others(), func(node quorate.NodeID) bool {
		beat, heard := beats[node]
		return node != in.metadata.Leader() && (!heard || in.now().Sub(beat.Received) > reportWithin)
	})
}

// reports returns what this node and some others say about themselves, as far as they answer.
func (in *inspector) reports(ctx context.Context, nodes []quorate.NodeID) map[quorate.NodeID]problems.Report {
	own := in.report()
	all, failed := askEach(ctx, nodes, func(ctx context.Context, node quorate.NodeID) (of problems.Report, err error) {
		err = in.askShown(ctx, node, methodReport, &emptypb.Empty{}, &of)
		if errors.As(err, new(interface{ NoHandler() bool })) { // a node of an earlier version only knows this
			err = in.askShown(ctx, node, methodForwards, &emptypb.Empty{}, &of.Forwarders)
		}
		return of, err
	})
	for node, err := range failed {
		in.logger.Debug("what a node says about itself is not known", "node", node, "err", err)
	}
	all[in.self] = own
	return all
}
