package router

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

// pinning is one attempt to pin the views that a query needs.
type pinning struct {
	router *Router
	life   context.Context //nolint:containedctx // of the query, by which the views on other nodes live
	of     reading
	// partial means that the query may leave out some sets.
	partial bool
	m       *metasvc.Map
	result  *pinned // nil until it is known what is needed
	wants   []*want
}

// want is one set that the query needs a view of.
type want struct {
	set *metasvc.ReplicaSet
	// into is where the view is stored.
	into      *layer
	late      bool // it has the late samples over another
	mode      pinMode
	node      quorate.NodeID          // that has given the view
	deletions []wire.NumberedDeletion // of a sealed set
	nodes     *search

	// For the current round: whether a node has answered, and its answer.
	answered bool
	layer    layer
	lag      lag
	// errs are the reasons why there is no view yet.
	errs []error
}

// pin takes all views. If some are missing, it returns an error, and result has the
// others.
func (p *pinning) pin(ctx context.Context, mint, maxt int64) error {
	r := p.router
	found, err := r.survey(ctx, p.of, mint, maxt)
	if err != nil {
		return err
	}
	plan := slices.DeleteFunc(found.shards, func(s shardPlan) bool {
		return max(mint, s.oldest) >= s.base.ReadRange().End
	})
	if p.of.narrow != nil {
		plan = p.of.narrow(found.m, plan)
	}
	p.m, p.result = found.m, &pinned{shards: make([]pinnedShard, len(plan)), files: p.of.files}
	p.result.remoteBytes.Store(r.remoteBytes.Load())
	if queryctx.IsStreamed(ctx) {
		p.result.remoteBytes.Store(math.MaxInt64)
	}
	for i, s := range plan {
		p.result.shards[i] = pinnedShard{oldest: s.oldest, bucket: s.base.Bucket, times: s.base.ReadRange(), cold: isCold(s.base) || s.overlay != nil && s.base.InArchive()}
		p.want(s.base, &p.result.shards[i].base, false)
		if s.overlay != nil {
			p.want(s.overlay, &p.result.shards[i].overlay, true)
		}
	}
	r.metrics.setsQueried.Add(float64(len(p.wants)))
	p.takeAll(ctx)
	errs := make([]error, len(p.wants))
	for i, w := range p.wants {
		if w.layer == nil {
			errs[i] = w.err()
		}
	}
	p.warn(found)
	p.warnOfLoss(mint)
	p.warnOfForks()
	if p.partial {
		return errors.Join(errs...) // retriable as long as another attempt may mend one
	}
	return strongest(errs)
}

// want records a set that is needed, and the nodes that may have it.
func (p *pinning) want(set *metasvc.ReplicaSet, into *layer, late bool) {
	r := p.router
	w := &want{set: set, into: into, late: late, mode: pinConfirmed}
	switch {
	case set.State == metasvc.ReplicaSetSealed:
		w.deletions = p.m.DeletionsOf(set.ID)
		w.mode = pinSealed
		if set.Base != 0 || len(w.deletions) > 0 || p.of.files {
			// A replica that is still open shows neither the samples of the base under
			// an overlay, which the file has too, nor later deletions.
			w.mode = pinFile
		}
	case p.of.consistency == quorate.ConsistencyStale:
		w.mode = pinStale
	}
	switch {
	case r.peers == nil:
		w.nodes = &search{waiting: []quorate.NodeID{r.self}}
	case w.mode == pinConfirmed:
		w.nodes = r.searchLeader(set, r.leaderFromHere(set.ID))
	default:
		w.nodes = r.searchNearest(p.m, set)
	}
	p.wants = append(p.wants, w)
}

// deletionsFor returns a tenant's deletions. Another node needs only those.
func deletionsFor(all []wire.NumberedDeletion, tenant quorate.TenantID) []wire.NumberedDeletion {
	others := func(d wire.NumberedDeletion) bool { return d.Deletion.Tenant != tenant }
	if !slices.ContainsFunc(all, others) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), others)
}

// leaderFromHere returns the node that leads a set according to the replica on this
// node. It returns zero if no replica runs here, because a failed replica still names
// the last leader that it knew.
func (r *Router) leaderFromHere(set quorate.ReplicaSetID) (none quorate.NodeID) {
	replica, err := r.replicas.Get(set)
	switch {
	case err != nil:
		return none
	case replica.Sealed() != nil:
		return r.self
	}
	if _, leads := replica.Group().Leadership(); leads {
		return r.self
	}
	if s := replica.Group().Status(); s.State == raftset.StateFollower {
		return s.Leader.Node
	}
	return none
}

// modeAt returns the kind of view that is needed from a node.
func (w *want) modeAt(node quorate.NodeID) pinMode {
	member, _ := w.set.MemberOn(node)
	return w.modeOf(member.Replica)
}

// modeOf returns the kind of view that is needed from a replica. For a sealed set, a
// replica that is still open is as good as the file only if it has reported the samples
// that the set was sealed with.
func (w *want) modeOf(replica quorate.ReplicaID) pinMode {
	if w.mode != pinSealed {
		return w.mode
	}
	for _, report := range w.set.Reports {
		if report.Replica == replica && report.Index == w.set.Sealed.Index && report.Checksum == w.set.Sealed.Checksum {
			return pinSealed
		}
	}
	return pinFile
}

// takeAll requests the views in rounds. In each round, it asks all nodes in parallel,
// each once.
func (p *pinning) takeAll(ctx context.Context) {
	for p.round(ctx) && ctx.Err() == nil {
		continue
	}
}

// quickPins is how many sets one goroutine pins if they wait for no other node.
const quickPins = 32

// isQuick reports whether this node pins a set without another node or an archive. An open set may
// wait for its disk, which must not cost a partial answer the other sets.
func (p *pinning) isQuick(set *metasvc.ReplicaSet) bool {
	if set.State == metasvc.ReplicaSetSealed {
		return !isCold(set)
	}
	return len(set.Members) == 1 && !p.partial
}

// round asks one more node for each missing view. It reports whether there was a node
// to ask.
func (p *pinning) round(ctx context.Context) (asked bool) {
	elsewhere := make(map[quorate.NodeID][]*want)
	var quick []*want
	var all sync.WaitGroup
	for _, w := range p.wants {
		if w.layer != nil {
			continue
		}
		node, ok := w.nodes.next()
		switch {
		case !ok, p.router.peers == nil && node != p.router.self:
			continue // a leader elsewhere may be named all the same
		case node == p.router.self && p.isQuick(w.set):
			quick = append(quick, w)
		case node == p.router.self:
			all.Go(func() { p.pinHere(ctx, w) })
		default:
			elsewhere[node] = append(elsewhere[node], w)
			w.answered = false
		}
		asked = true
	}
	own := min(len(quick), quickPins) // a goroutine would take longer to start
	for wants := range slices.Chunk(quick[own:], quickPins) {
		all.Go(func() {
			for _, w := range wants {
				p.pinHere(ctx, w)
			}
		})
	}
	for node, wants := range elsewhere {
		all.Go(func() { p.pinAt(ctx, node, wants) })
	}
	for _, w := range quick[:own] {
		p.pinHere(ctx, w)
	}
	all.Wait()
	return asked
}

// pinHere takes the view of the replica on this node.
func (p *pinning) pinHere(ctx context.Context, w *want) {
	r := p.router
	replica, err := r.replicas.Get(w.set.ID)
	if err == nil {
		var view View
		var behind lag
		if view, behind, err = replica.pin(ctx, w.modeOf(replica.id()), w.deletions); err == nil {
			w.take(localLayer{view}, r.self, behind)
			return
		}
	}
	lost := errors.Is(err, errNoReplica) && len(w.set.Members) == 1 // nobody else has it
	if r.peers != nil && !lost && !isRetriable(err) && quorate.KindOf(err) == quorate.Unavailable {
		err = retriable(err) // what is broken here may be well elsewhere
	}
	w.fail(err)
}

// take records a view.
func (w *want) take(l layer, from quorate.NodeID, behind lag) {
	w.answered, w.layer, w.node, w.lag = true, l, from, behind
	*w.into = l
}

// count counts the sets that are read.
func (p *pinning) count(by *queryctx.Reading) {
	for _, w := range p.wants {
		if w.layer != nil {
			by.AddSet(w.set.ID, w.node)
		}
	}
}

// fail records why a node has given no view. If the node named the leader, that one is
// asked next.
func (w *want) fail(err error) {
	w.answered, w.layer, *w.into = true, nil, nil
	w.errs = append(w.errs, err)
	if leader := leaderIn(err); w.mode == pinConfirmed && leader != (quorate.NodeID{}) {
		w.nodes.prefer(leader)
	}
}

// reason returns why there is no view. It is retriable if any node's error is.
func (w *want) reason() error {
	if len(w.errs) == 1 {
		return w.errs[0]
	}
	return errors.Join(w.errs...)
}

func (w *want) err() error {
	return fmt.Errorf("read %s: %w", shardAndTimes(w.set), w.reason())
}

// shardAndTimes names the shard and the time range of a set in errors.
func shardAndTimes(set *metasvc.ReplicaSet) string {
	return fmt.Sprintf("shard %d of %v", set.Shard, set.Bounds.Range)
}

// view takes a view of one set in the same way as a default read: from the leader if
// the set is open, from any node that has the file if it is sealed.
func (r *Router) view(ctx context.Context, m *metasvc.Map, set *metasvc.ReplicaSet, tenant quorate.TenantID) (*pinned, error) {
	p := &pinning{router: r, life: ctx, of: reading{tenant: tenant}, m: m, result: &pinned{shards: make([]pinnedShard, 1)}}
	p.result.remoteBytes.Store(r.remoteBytes.Load())
	p.want(set, &p.result.shards[0].base, false)
	p.takeAll(ctx)
	if w := p.wants[0]; w.layer == nil {
		return nil, w.err()
	}
	return p.result, nil
}
