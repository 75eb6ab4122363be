package router

import (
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

// evaluateThere makes another node run tasks over the views that the query has there.
func (e *evaluation) evaluateThere(ctx context.Context, tasks []*evaluationTask) (err error) {
	defer workers.Recover(&err)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := &nodeproto.EvaluateRequest{Tenant: uint64(e.tenant), MaxValues: uint64(e.room.MaxValues), NoCache: queryctx.IsWithoutCache(ctx), Histograms: true}
	var at *remoteLayer
	for _, t := range tasks {
		at = t.shard.base.(*remoteLayer)
		m.Evaluations = append(m.Evaluations, &nodeproto.Evaluation{View: at.view, Plan: planMessage(&t.part)})
	}
	request, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	recv, err := at.router.peers.Stream(ctx, at.node, methodEvaluate, request)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		result, err := readResult(&t.part, e.room, func() ([]byte, error) {
			b, err := recv()
			if err == nil {
				err = at.take(len(b))
			}
			return b, err
		})
		if err != nil {
			return err
		}
		t.done(ctx, result)
	}
	return nil
}

// evaluatedAhead bounds how many results of one request this node holds for another
// node.
const evaluatedAhead = 4

// handleEvaluate evaluates plans over views that another node has pinned here. It
// evaluates a few in parallel, and sends the results in order.
func (r *Router) handleEvaluate(ctx context.Context, from quorate.NodeID, b []byte, send func([]byte) error) error {
	var m nodeproto.EvaluateRequest
	if err := proto.Unmarshal(b, &m); err != nil {
		return errors.Join(errMessage, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if m.GetNoCache() {
		ctx = queryctx.WithoutCache(ctx)
	}
	type outcome struct {
		result *kernel.Result
		err    error
	}
	evaluations := m.GetEvaluations()
	results, releases := make([]chan outcome, len(evaluations)), make([]func(), 0, len(evaluations))
	defer func() {
		for _, release := range releases {
			release()
		}
	}()
	begin := func(i int) {
		if i >= len(evaluations) {
			return
		}
		room, release := r.servedRoom(int(m.GetMaxValues()))
		results[i], releases = make(chan outcome, 1), append(releases, release)
		go func() {
			result, err := r.evaluateServed(ctx, from, quorate.TenantID(m.GetTenant()), evaluations[i], room)
			r.logPanic(err)
			results[i] <- outcome{result, err}
		}()
	}
	for i := range evaluatedAhead {
		begin(i)
	}
	s := resultSender{send: send}
	for i := range results {
		o := <-results[i]
		if o.err != nil && !errors.Is(o.err, kernel.ErrNotTaken) {
			return o.err
		}
		if o.result != nil && !m.GetHistograms() && o.result.HasHistograms() {
			o.result = nil
		}
		if err := s.result(o.result); err != nil {
			return err
		}
		releases[i]()
		begin(i + evaluatedAhead)
	}
	return nil
}

// The memory of a result that is computed for another node: for each row its labels and its
// place among the groups, and for each step a value.
const servedRowBytes, servedStepBytes = 512, 8

// servedRoom returns the room of one result for another node. All of these together have what one
// query accepts.
// Beyond that, the asking node reads the samples, within its own memory for queries.
func (r *Router) servedRoom(maxValues int) (_ kernel.Room, release func()) {
	var mu sync.Mutex
	taken, released := int64(0), false
	take := func(rows, steps int) error {
		mu.Lock()
		defer mu.Unlock()
		if released { // an evaluation that has run ahead
			return context.Canceled
		}
		bytes := int64(rows) * (servedRowBytes + int64(steps)*servedStepBytes)
		if most := r.remoteBytes.Load(); r.servedBytes.Add(bytes) > most {
			r.servedBytes.Add(-bytes)
			return fmt.Errorf("results of more than %d bytes: %w", most, kernel.ErrNotTaken)
		}
		taken += bytes
		return nil
	}
	return kernel.Room{MaxValues: maxValues, Take: take}, func() {
		mu.Lock()
		defer mu.Unlock()
		r.servedBytes.Add(-taken)
		taken, released = 0, true
	}
}

// evaluateServed evaluates a plan over one view.
func (r *Router) evaluateServed(ctx context.Context, from quorate.NodeID, tenant quorate.TenantID, m *nodeproto.Evaluation, room kernel.Room) (_ *kernel.Result, err error) {
	defer workers.Recover(&err)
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
		return nil, kernel.ErrNotTaken
	}
	return r.evaluate(ctx, e, tenant, plan, room)
}
