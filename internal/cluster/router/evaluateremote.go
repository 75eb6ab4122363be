package router

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/query/workers"
)

// evaluateThere makes another node run tasks over the views that the query has there, by one request.
func (e *evaluation) evaluateThere(ctx context.Context, tasks []*evaluationTask) *workers.Ahead[*kernel.Result] {
	var recv func() ([]byte, error)
	at := tasks[0].there
	return workers.NewAhead(ctx, len(tasks), 1, func(ctx context.Context, i int) (result *kernel.Result, err error) {
		if i == 0 {
			if recv, err = e.request(ctx, at.node, tasks); err != nil {
				return nil, err
			}
		}
		room, states := e.room, 0
		room.TakeStates = func(bytes int) error { // they are not kept, so the query may receive more
			at.left.Add(int64(bytes - states))
			states = bytes
			return e.room.ReserveStates(bytes)
		}
		result, err = readResult(tasks[i].plan, room, func() ([]byte, error) {
			b, err := recv()
			if err == nil {
				err = at.take(len(b))
			}
			return b, err
		})
		if result == nil {
			return nil, cmp.Or[error](err, kernel.OtherNode)
		}
		return result, nil
	})
}

func (e *evaluation) request(ctx context.Context, node quorate.NodeID, tasks []*evaluationTask) (recv func() ([]byte, error), err error) {
	m := &nodeproto.EvaluateRequest{Tenant: uint64(e.tenant), MaxValues: uint64(e.room.MaxValues), NoCache: queryctx.IsWithoutCache(ctx), Histograms: true}
	for _, t := range tasks {
		m.Evaluations = append(m.Evaluations, &nodeproto.Evaluation{View: t.there.view, Plan: planMessage(t.plan)})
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
	results := workers.NewAhead(ctx, len(evaluations), kernel.Ahead, func(ctx context.Context, i int) (*kernel.Result, error) {
		result, err := r.evaluateServed(ctx, from, quorate.TenantID(m.GetTenant()), evaluations[i], rooms[i])
		if errors.Is(err, kernel.ErrNotTaken) || err == nil && !m.GetHistograms() && result.HasHistograms() {
			return nil, nil
		}
		return result, err
	})
	defer results.Stop()
	s := resultSender{send: send}
	for _, release := range releases {
		result, err := results.Next()
		if r.logPanic(err); err == nil {
			err = s.result(result)
		}
		if err != nil {
			return err
		}
		release()
	}
	return nil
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
		if most := r.remoteBytes.Load(); r.servedBytes.Add(bytes) > most {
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
func (r *Router) evaluateServed(ctx context.Context, from quorate.NodeID, tenant quorate.TenantID, m *nodeproto.Evaluation, room kernel.Room) (*kernel.Result, error) {
	plan, err := readPlan(m.GetPlan())
	if err != nil {
		return nil, err
	}
	layer, done, err := r.served.use(m.GetView(), from)
	if err != nil {
		return nil, err
	}
	defer done()
	e, ok := layer.view.(evaluator)
	if !ok {
		return nil, kernel.OtherNode
	}
	return r.evaluate(ctx, e, tenant, plan, room)
}
