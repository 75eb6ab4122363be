package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

const (
	// recoverTimeout is how long a recovery waits for its sets by default.
	recoverTimeout = 9 * time.Minute
	// recoverPoll is how often it checks them.
	recoverPoll = 100 * time.Millisecond
	// metadataTimeout is how long it waits for a metadata leader.
	metadataTimeout = 10 * time.Second
	// lostAfter is how long the metadata leader must not have heard from a lost node.
	lostAfter = 5 * time.Second
	// remainsAtOnce bounds how many replicas are read in parallel.
	remainsAtOnce = 8
)

// recoverSets plans the recovery from the loss of the nodes in ?lost=, and that of the sets
// in ?set=. Both are lists with commas. A POST also executes the plan, and waits until its
// sets have leaders. It may be repeated after an interruption.
func (a *API) recoverSets(r *http.Request) (any, error) {
	names, numbers := listOf(r, "lost"), listOf(r, "set")
	if len(names)+len(numbers) == 0 {
		return nil, quorate.Errorf(quorate.Invalid, "name the lost nodes (lost) or the sets to recover (set)")
	}
	timeout, err := parseTimeout(r, recoverTimeout)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	w, lost, err := a.inspectWreck(ctx, names)
	if err != nil {
		return nil, err
	}
	w.archived = a.readArchived(ctx, w.m)
	plan, err := a.planRecovery(ctx, w, lost, numbers)
	if err != nil {
		return nil, err
	}
	forks, accepted := forksOf(plan, a.client.Map(), lost), acceptsLoss(r) || r.FormValue("without_archive") == "true"
	plan.TakenBack, plan.AvoidableLoss = a.describeForks(ctx, forks, plan.refounded()...), w.avoidableLoss(plan)
	switch {
	case r.Method != http.MethodPost:
	case plan.AvoidableLoss != "" && !accepted:
		return nil, quorate.Errorf(quorate.Unavailable, "nothing was changed, since %s. Bring that back and try again, or add --accept-loss", plan.AvoidableLoss)
	default:
		if err := a.executeRecovery(ctx, plan, lost, forks); err != nil {
			return nil, err
		}
		a.awaitRecovery(ctx, plan)
		if plan.Unfinished != "" || w.unread != nil {
			plan.TakenBack.Running = "that waits for the sets or the archive"
		} else {
			plan.TakenBack.Running, plan.TakenBack.Failure = a.awaitForks(ctx, forks)
		}
	}
	return warned{plan, w.warnings()}, nil
}

// listOf returns the elements of a parameter that may be repeated and may have commas.
func listOf(r *http.Request, name string) []string {
	_ = r.ParseForm() // like FormValue, it uses what can be parsed
	return strings.FieldsFunc(strings.Join(r.Form[name], ","), func(c rune) bool { return c == ',' })
}

// inspectWreck asks all nodes for their replicas, and returns the nodes that the names mean.
func (a *API) inspectWreck(ctx context.Context, names []string) (w *wreck, lost []quorate.NodeID, err error) {
	confirming, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	if err := a.client.ConfirmMap(confirming); err != nil {
		return nil, nil, quorate.Errorf(quorate.Unavailable, "the metadata have no leader. If most of their replicas are lost for ever, "+
			"first run quorate ctl meta restore on a stopped survivor (docs/recovery.md): %w", err)
	}
	w = &wreck{
		m: a.client.Map(), now: a.now(), lost: make(map[quorate.NodeID]bool), silent: make(map[quorate.NodeID]bool),
		remains: make(map[metasvc.Member]lifecycle.Remains), given: make(map[quorate.NodeID]int),
	}
	asked := make(map[quorate.NodeID]bool)
	for _, n := range w.m.Nodes() {
		if n.State == metasvc.NodeRemoved {
			w.lost[n.ID] = true
		} else {
			asked[n.ID] = true
		}
	}
	var failed map[quorate.NodeID]error
	w.status, failed = a.askAllReplicas(ctx, asked, &nodeproto.InspectRequest{})
	beats := a.clusterBeats(ctx)
	if len(beats) == 0 {
		return nil, nil, quorate.Errorf(quorate.Unavailable, "the metadata leader has no heartbeats yet; try again")
	}
	answers := func(id quorate.NodeID) bool {
		return asked[id] && (failed[id] == nil || a.now().Sub(beats[id].Received) < lostAfter)
	}
	for _, name := range names {
		meant, err := lostNamed(w.m, name, answers)
		if err != nil {
			return nil, nil, err
		}
		for _, id := range meant {
			if w.lost[id] = true; !slices.Contains(lost, id) {
				lost = append(lost, id)
			}
		}
	}
	for id := range failed {
		w.silent[id] = !w.lost[id]
	}
	return w, lost, w.checkFormat(beats)
}

// lostNamed returns the nodes with a name, or name/incarnation, that do not answer. A new node
// may have the name of a lost one.
func lostNamed(m *metasvc.Map, name string, answers func(quorate.NodeID) bool) (lost []quorate.NodeID, err error) {
	err = quorate.Errorf(quorate.NotFound, "the cluster has no node %q", name)
	for _, n := range m.Nodes() {
		switch {
		case n.ID.Name != name && n.ID.String() != name:
		case answers(n.ID):
			err = quorate.Errorf(quorate.Invalid, "node %s is not lost: it answers, or has sent a heartbeat in the last %v. "+
				"To take a running node out of the cluster, use quorate ctl nodes drain", name, lostAfter)
		default:
			lost = append(lost, n.ID)
		}
	}
	if len(lost) == 0 {
		return nil, err
	}
	return lost, nil
}

// checkFormat returns an error unless the format of recoveries is active, or only lost nodes
// hold it back.
func (w *wreck) checkFormat(beats map[quorate.NodeID]metasvc.Heartbeat) error {
	if w.m.Format() >= metasvc.RecoveryFormat {
		return nil
	}
	for _, n := range w.m.Nodes() {
		if agreed := agreedFormats(n, beats); !w.lost[n.ID] && !agreed.Includes(metasvc.RecoveryFormat) {
			return quorate.Errorf(quorate.Unavailable, "a recovery needs format %d, and node %s agrees to formats %v: upgrade it, unset its cluster.hold_format, or name it in --lost",
				metasvc.RecoveryFormat, n.ID.Name, agreed)
		}
	}
	return nil
}

// planRecovery plans for the sets with the given numbers, and for all with a replica on a
// lost node.
func (a *API) planRecovery(ctx context.Context, w *wreck, lost []quorate.NodeID, numbers []string) (*Recovery, error) {
	named, err := w.setsNumbered(numbers)
	if err != nil {
		return nil, err
	}
	w.named = named
	sets := slices.DeleteFunc(slices.Clone(w.m.Sets()), func(set *metasvc.ReplicaSet) bool {
		return !named[set.ID] && (len(lost) == 0 || !w.live(set) || !w.hit(set))
	})
	if err := a.readRemains(ctx, w, sets); err != nil {
		return nil, err
	}
	plan := &Recovery{Lost: []string{}, Sets: []RecoveredSet{}}
	for _, id := range lost {
		if w.m.Node(id).State != metasvc.NodeRemoved {
			plan.Lost = append(plan.Lost, id.String())
		}
	}
	for _, set := range sets {
		p, err := w.plan(set)
		switch {
		case err != nil:
			return nil, err
		case named[set.ID] && p == nil:
			return nil, quorate.Errorf(quorate.Invalid, "set %d has a leader, or gets one when its nodes run. Name nodes that are gone for ever in --lost; "+
				"quorate ctl sets repair replaces a single replica", set.ID)
		case named[set.ID] && p.Action == ActionCopy:
			return nil, quorate.Errorf(quorate.Invalid, "set %d is sealed, and its file is at the source %s, without known damage. If a file was put back into the archive, run quorate ctl archive check", set.ID, p.Source)
		case p != nil:
			plan.Sets = append(plan.Sets, *p)
		}
	}
	return plan, nil
}

func (w *wreck) setsNumbered(numbers []string) (map[quorate.ReplicaSetID]bool, error) {
	named := make(map[quorate.ReplicaSetID]bool)
	for _, text := range numbers {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, quorate.Errorf(quorate.Invalid, "the parameter set has %q, which is not a number", text)
		}
		set := w.m.Set(quorate.ReplicaSetID(id))
		if set == nil || !w.live(set) {
			return nil, quorate.Errorf(quorate.NotFound, "set %d does not exist, or is being dropped", id)
		}
		named[set.ID] = true
	}
	return named, nil
}

// readRemains has the nodes read their replicas of the sets that are named or do not work.
func (a *API) readRemains(ctx context.Context, w *wreck, sets []*metasvc.ReplicaSet) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(remainsAtOnce)
	var mu sync.Mutex // guards w.remains
	for _, set := range sets {
		if _, served := w.server(set); served && (!w.named[set.ID] || len(set.Members) > 1 && set.Sealed == nil) {
			continue
		}
		for _, m := range set.Holders() {
			if w.lost[m.Node] || w.silent[m.Node] {
				continue
			}
			group.Go(func() error {
				found, err := a.askRemains(ctx, set.ID, m)
				if err != nil {
					return quorate.Errorf(quorate.Unavailable, "node %s cannot read replica %d of set %d: %w", m.Node.Name, m.Replica, set.ID, err)
				}
				mu.Lock()
				defer mu.Unlock()
				w.remains[m] = found
				return nil
			})
		}
	}
	return group.Wait()
}

func (a *API) askRemains(ctx context.Context, set quorate.ReplicaSetID, m metasvc.Member) (found lifecycle.Remains, err error) {
	request := &nodeproto.ReplicaRequest{Set: uint64(set), Replica: uint64(m.Replica)}
	if m.Node == a.self {
		return a.localRemains(ctx, request)
	}
	err = a.askShown(ctx, m.Node, methodRemains, request, &found)
	return found, err
}

func (a *API) localRemains(ctx context.Context, r *nodeproto.ReplicaRequest) (lifecycle.Remains, error) {
	if err := a.client.ConfirmMap(ctx); err != nil {
		return lifecycle.Remains{}, err
	}
	set := a.client.Map().Set(quorate.ReplicaSetID(r.GetSet()))
	if set == nil {
		return lifecycle.Remains{}, quorate.Errorf(quorate.NotFound, "set %d does not exist", r.GetSet())
	}
	return a.local.Remains(ctx, set, quorate.ReplicaID(r.GetReplica()))
}

// executeRecovery records a plan in the metadata, and has its forks taken back. After an error,
// nothing is given up that the same request would not give up again.
func (a *API) executeRecovery(ctx context.Context, plan *Recovery, lost []quorate.NodeID, forks []clusterstate.Fork) error {
	for _, fork := range forks { // before a point can have the sets without these samples
		fork.State, fork.Failure = clusterstate.ForkKept, ""
		if err := a.backups.Keep(ctx, fork); err != nil {
			return err
		}
	}
	if a.client.Map().Format() < metasvc.RecoveryFormat {
		if err := a.client.ActivateFormat(ctx, metasvc.RecoveryFormat); err != nil {
			return err
		}
	}
	// Sealed sets come first. Once the nodes are removed, they have no member on a lost node,
	// and a second attempt would not look at them.
	sealed := metasvc.ReplicaSetSealed.String()
	if err := a.refoundAll(ctx, plan, func(p RecoveredSet) bool { return p.State == sealed && p.Action != ActionCopy }); err != nil {
		return err
	}
	if len(lost) > 0 {
		a.logger.Warn("lost nodes are removed", "nodes", plan.Lost)
		if err := a.client.LoseNodes(ctx, lost); err != nil {
			return err
		}
	}
	if err := a.refoundAll(ctx, plan, func(p RecoveredSet) bool { return p.State != sealed }); err != nil {
		return err
	}
	plan.Executed = true
	for i, fork := range forks {
		if err := a.changeForks(ctx, forks[i:i+1], max(fork.State, clusterstate.ForkTaking)); err != nil {
			return err
		}
	}
	return nil
}

// awaitRecovery waits for the sets of an executed plan.
func (a *API) awaitRecovery(ctx context.Context, plan *Recovery) {
	var pending error
	_ = waiting.Until(ctx, recoverPoll, func() (done bool) { // pending says more than a timeout
		done, pending = a.recovered(ctx, plan)
		return done
	})
	if pending != nil {
		plan.Unfinished = pending.Error()
	}
}

func (a *API) refoundAll(ctx context.Context, plan *Recovery, chosen func(RecoveredSet) bool) error {
	for _, p := range plan.Sets {
		if !chosen(p) {
			continue
		}
		a.logger.Warn("set is recovered", "set", p.ID, "action", p.Action, "source", p.Source, "may_lose_writes", p.MayLoseWrites, "why", p.Why)
		err := a.client.Refound(ctx, p.command)
		if err != nil && p.command.IfUnwritten && a.client.ConfirmMap(ctx) == nil {
			if set := a.client.Map().Set(p.ID); set != nil && set.Bounds.Version != p.command.Version {
				continue // the repair loop was faster
			}
		}
		if err != nil {
			return fmt.Errorf("the recovery is incomplete; run it again: %w", err)
		}
	}
	return nil
}

// recovered returns why the sets of a plan do not all have leaders. done means that they do,
// or that waiting will not help.
func (a *API) recovered(ctx context.Context, plan *Recovery) (done bool, pending error) {
	request, nodes := new(nodeproto.InspectRequest), make(map[quorate.NodeID]bool)
	var sets []*metasvc.ReplicaSet
	for _, p := range plan.Sets {
		set := a.client.Map().Set(p.ID)
		if p.Action == ActionCopy || set == nil || set.State != metasvc.ReplicaSetOpen {
			continue
		}
		sets, request.Sets = append(sets, set), append(request.Sets, uint64(set.ID))
		for _, m := range set.Members {
			nodes[m.Node] = true
		}
	}
	var w wreck
	w.status, _ = a.askAllReplicas(ctx, nodes, request) // a node that does not answer leads nothing
	beats := a.clusterBeats(ctx)                        // the status of the cluster follows them
	for _, set := range sets {
		leads := func(b metasvc.SetBeat) bool { return b.Set == set.ID && b.Leads }
		if server, served := w.server(set); served && slices.ContainsFunc(beats[server.Node].Sets, leads) {
			continue
		}
		if why := w.status[set.Members[0]].Broken; why != "" {
			return true, fmt.Errorf("node %s cannot recover set %d, and keeps trying: %s", set.Members[0].Node.Name, set.ID, why)
		}
		pending = errors.Join(pending, fmt.Errorf("set %d has no leader yet", set.ID))
	}
	return pending == nil, pending
}
