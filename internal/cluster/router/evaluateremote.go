package router

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/fanout"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/query/workers"
)

// EvaluateThere makes another node evaluate reads of the views that the query has there, by one request.
func (e *evaluation) EvaluateThere(ctx context.Context, reads []fanout.Read, room kernel.Room) *workers.Ahead[*kernel.Result] {
	var recv func() ([]byte, error)
	at := e.counted(reads[0].Shard).base.(*remoteLayer)
	return workers.NewAhead(ctx, len(reads), 1, func(ctx context.Context, i int) (_ *kernel.Result, err error) {
		if i == 0 {
			if recv, err = e.request(ctx, at.node, reads, room); err != nil {
				return nil, err
			}
		}
		own, states := room, 0
		own.TakeStates = func(bytes int) error { // they are not kept, so the query may receive more
			_ = at.take(states - bytes) // whoever has exceeded the limit has got the error
			states = bytes
			return room.ReserveStates(bytes)
		}
		return readResult(reads[i].Plan, own, func() ([]byte, error) {
			b, err := recv()
			if err == nil {
				err = at.take(len(b))
			}
			return b, err
		})
	})
}

func (e *evaluation) request(ctx context.Context, node quorate.NodeID, reads []fanout.Read, room kernel.Room) (recv func() ([]byte, error), err error) {
	m := &nodeproto.EvaluateRequest{Tenant: uint64(e.tenant), MaxValues: uint64(room.MaxValues), NoCache: queryctx.IsWithoutCache(ctx), Histograms: true, Packed: true}
	for _, read := range reads {
		there := e.pinned.shards[read.Shard].base.(*remoteLayer)
		m.Evaluations = append(m.Evaluations, &nodeproto.Evaluation{View: there.view, Plan: planMessage(read.Plan)})
	}
	request, err := proto.Marshal(m)
	if err != nil {
		return nil, err
	}
	return e.router.peers.Stream(ctx, node, methodEvaluate, request)
}

// handleEvaluate evaluates plans over views that another node has pinned here. It
// evaluates a few in parallel, and sends the results in order.
func (r *Router) handleEvaluate(ctx context.Context, from quorate.NodeID, b []byte, send func([]byte) error) error {
	var m nodeproto.EvaluateRequest
	if err := proto.Unmarshal(b, &m); err != nil {
		return errors.Join(errMessage, err)
	}
	if m.GetNoCache() {
		ctx = queryctx.WithoutCache(ctx)
	}
	evaluations := m.GetEvaluations()
	rooms, releases := make([]kernel.Room, len(evaluations)), make([]func(), len(evaluations))
	for i := range rooms {
		rooms[i], releases[i] = r.servedRoom(int(m.GetMaxValues()))
		defer releases[i]()
	}
	r.prefetchServed(ctx, from, quorate.TenantID(m.GetTenant()), evaluations)
	results := workers.NewAhead(ctx, len(evaluations), kernel.Ahead, func(ctx context.Context, i int) (s servedResult, err error) {
		if s.plan, err = readPlan(evaluations[i].GetPlan()); err == nil {
			s.result, err = r.evaluateServed(ctx, from, &m, evaluations[i].GetView(), s.plan, rooms[i])
		}
		if errors.Is(err, kernel.ErrNotTaken) {
			return servedResult{notTaken: err}, nil
		}
		return s, err
	})
	defer results.Stop()
	sender := resultSender{send: send, packed: m.GetPacked()}
	for _, release := range releases {
		s, err := results.Next()
		if r.logPanic(err); s.notTaken != nil {
			err = sender.notTaken(s.notTaken)
		} else if err == nil {
			err = sender.result(s.plan, s.result)
		}
		if err != nil {
			return err
		}
		release()
	}
	return nil
}

// servedResult is the result of another node's plan, or the reason why it has none.
type servedResult struct {
	plan     *kernel.Plan
	result   *kernel.Result
	notTaken error
}

// servedRoom returns the room of one result for another node. All of these together have what one
// query accepts.
// Beyond that, the asking node reads the samples, within its own memory for queries.
func (r *Router) servedRoom(maxValues int) (_ kernel.Room, release func()) {
	var mu sync.Mutex
	taken, released := int64(0), false
	take := func(more int) error {
		mu.Lock()
		defer mu.Unlock()
		if released { // an evaluation that has run ahead
			return context.Canceled
		}
		bytes := int64(more)
		if most := r.remoteBytes.Load(); r.servedBytes.Add(bytes) > most && bytes > 0 {
			r.servedBytes.Add(-bytes)
			return fmt.Errorf("results of more than %d bytes: %w", most, kernel.OtherNode)
		}
		taken += bytes
		return nil
	}
	states := 0
	takeStates := func(bytes int) error {
		if bytes <= states {
			return nil
		}
		more := bytes - states
		states = bytes
		return take(more)
	}
	return kernel.Room{MaxValues: maxValues, Take: take, TakeStates: takeStates}, func() {
		mu.Lock()
		defer mu.Unlock()
		r.servedBytes.Add(-taken)
		taken, released = 0, true
	}
}

// prefetchServed fetches what another node's evaluations read from an archive.
func (r *Router) prefetchServed(ctx context.Context, from quorate.NodeID, tenant quorate.TenantID, evaluations []*nodeproto.Evaluation) {
	var all prefetches
	for _, m := range evaluations {
		layer, done, err := r.served.use(m.GetView(), from)
		if err != nil {
			continue // the evaluation meets it again
		}
		defer done()
		if coldView(layer) == nil {
			continue
		}
		if plan, err := readPlan(m.GetPlan()); err == nil {
			all.add(layer, readOfPlan(tenant, plan, true))
		}
	}
	all.run(ctx)
}

// evaluateServed evaluates a plan over one view.
func (r *Router) evaluateServed(ctx context.Context, from quorate.NodeID, m *nodeproto.EvaluateRequest, view uint64, plan *kernel.Plan, room kernel.Room) (*kernel.Result, error) {
	layer, done, err := r.served.use(view, from)
	if err != nil {
		return nil, err
	}
	defer done()
	e, ok := layer.view.(evaluator)
	if !ok {
		return nil, kernel.OtherNode
	}
	result, err := r.evaluate(ctx, e, quorate.TenantID(m.GetTenant()), plan, room)
	switch {
	case err != nil:
		return nil, err
	case !m.GetHistograms() && result.HasHistograms():
		return nil, kernel.NativeHistograms
	case !m.GetPacked() && len(result.Rows)*plan.Steps() > room.MaxValues: // it gets all steps of each row
		return nil, kernel.TooManyValues
	}
	return result, nil
}
