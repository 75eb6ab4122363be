package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Recovery is the plan of a recovery (PROTOCOL 36).
type Recovery struct {
	// Executed means that the metadata have recorded the plan.
	Executed bool `json:"executed"`
	// Unfinished says why some sets of an executed plan do not work yet.
	Unfinished string `json:"unfinished,omitempty"`
	// Lost are the nodes that are removed for ever, as name/incarnation.
	Lost []string `json:"lost"`
	// Sets are the sets that need a recovery. All others lose nothing.
	Sets []RecoveredSet `json:"sets"`
	// TakenBack are the points of the archive whose samples are written to the cluster afterwards.
	TakenBack Forks `json:"taken_back"`
	// AvoidableLoss names what an operator may be able to bring back. Unless it is empty, the plan is
	// executed only if the loss is accepted.
	AvoidableLoss string `json:"avoidable_loss,omitempty"`
}

// refounded returns the sets that get a new log.
func (r *Recovery) refounded() (sets []quorate.ReplicaSetID) {
	for _, p := range r.Sets {
		if p.Action != ActionCopy {
			sets = append(sets, p.ID)
		}
	}
	return sets
}

// What a recovery does with a set.
const (
	// ActionRefound continues the set from the files of one replica.
	ActionRefound = "refound"
	// ActionEmpty continues the set without its samples.
	ActionEmpty = "empty"
	// ActionCopy gives a sealed set new copies of a file that has survived.
	ActionCopy = "copy"
)

// SourceArchive is the source of a set that goes on from the archive. No node has this name.
const SourceArchive = "(archive)"

// RecoveredSet is the part of a plan for one set.
type RecoveredSet struct {
	ID     quorate.ReplicaSetID `json:"id"`
	Policy string               `json:"policy"`
	Shard  int                  `json:"shard"`
	// Start and End (ms, exclusive) bound the times of its samples.
	Start  int64  `json:"start"`
	End    int64  `json:"end"`
	State  string `json:"state"`
	Action string `json:"action"`
	// Source names the node whose replica is used, or is SourceArchive or "".
	Source string `json:"source"`
	// NewestSample is the time (ms) of the source's newest sample, or nil if there is none
	// or it was not read.
	NewestSample *int64 `json:"newest_sample"`
	// MayLoseWrites is false only if every acknowledged write and deletion is known to stay.
	MayLoseWrites bool   `json:"may_lose_writes"`
	Why           string `json:"why"`

	command metasvc.Refound
	// unusable says why the plan does without a better copy, or is nil. fork is nil unless an archive may have more.
	unusable error
	fork     *clusterstate.Fork
}

// wreck is what is known about a cluster when a recovery is planned.
type wreck struct {
	m   *metasvc.Map
	now time.Time
	// lost are the nodes that the operator has named, and those that are removed already.
	// silent are all others that do not answer.
	lost, silent map[quorate.NodeID]bool
	status       map[metasvc.Member]ReplicaStatus
	// remains has the replicas of the sets that need a closer look, if their nodes answer.
	remains map[metasvc.Member]lifecycle.Remains
	// named are the sets that the operator has named.
	named map[quorate.ReplicaSetID]bool
	archived
	// given counts the sets that the plan starts empty on each node.
	given map[quorate.NodeID]int
}

// live reports whether a set is still read and written.
func (w *wreck) live(set *metasvc.ReplicaSet) bool {
	replaced := set.State == metasvc.ReplicaSetSealed && set.Pending
	return set.State != metasvc.ReplicaSetDropping && !replaced && w.m.BucketOf(set) != nil
}

// hit reports whether a set has a replica on a lost node.
func (w *wreck) hit(set *metasvc.ReplicaSet) bool {
	return slices.ContainsFunc(set.Holders(), func(m metasvc.Member) bool { return w.lost[m.Node] })
}

// server returns a member that leads the set or serves its sealed file, if possible one
// without damage. A leader does not count if the lost nodes leave it no majority, because it may not have noticed yet.
func (w *wreck) server(set *metasvc.ReplicaSet) (server metasvc.Member, found bool) {
	left := slices.DeleteFunc(slices.Clone(set.Members), func(m metasvc.Member) bool { return w.lost[m.Node] })
	for _, m := range left {
		if s := w.status[m]; s.Serving == "file" || s.Leader && len(left) > len(set.Members)/2 && set.State != metasvc.ReplicaSetSealed {
			if server, found = m, true; !s.Differs {
				break
			}
		}
	}
	return server, found
}

// votes reports whether a replica takes part in elections, now or when its node is back.
func (w *wreck) votes(m metasvc.Member) bool {
	return !w.lost[m.Node] && w.remains[m].Broken == "" && !w.remains[m].Held
}

// hasMajority reports whether an open set can get a leader without a recovery. The
// configuration in the newest log counts, because the map may be behind it.
func (w *wreck) hasMajority(set *metasvc.ReplicaSet) bool {
	var voters []quorate.ReplicaID
	for _, m := range set.Members {
		voters = append(voters, m.Replica)
	}
	_, refounding := set.Refounding()
	if sources := w.sources(set); len(sources) > 0 && !refounding {
		if newest := w.remains[slices.MaxFunc(sources, w.compareLogs)]; len(newest.Voters) > 0 {
			voters = newest.Voters
		}
	}
	able := 0
	for _, m := range set.Holders() {
		if slices.Contains(voters, m.Replica) && w.votes(m) {
			able++
		}
	}
	return able > len(voters)/2
}

// sources returns the replicas of a set of which something is left. Those that have diverged
// count only if there is no other.
func (w *wreck) sources(set *metasvc.ReplicaSet) []metasvc.Member {
	left := slices.DeleteFunc(set.Holders(), func(m metasvc.Member) bool { return !w.remains[m].Log })
	if right := slices.DeleteFunc(slices.Clone(left), func(m metasvc.Member) bool { return w.remains[m].Diverged }); len(right) > 0 {
		return right
	}
	return left
}

// compareLogs orders replicas as an election does.
func (w *wreck) compareLogs(a, b metasvc.Member) int {
	x, y := w.remains[a], w.remains[b]
	return cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index))
}

// best returns the newest whole source, or else the newest damaged one. A whole one without
// samples is not preferred to a damaged one that has some.
func (w *wreck) best(sources []metasvc.Member) metasvc.Member {
	whole := slices.DeleteFunc(slices.Clone(sources), func(m metasvc.Member) bool {
		return w.remains[m].Damage != "" || w.remains[m].Newest == nil
	})
	if len(whole) > 0 {
		sources = whole
	}
	return slices.MaxFunc(sources, w.compareLogs)
}

// hasAll reports whether a source is known to have every committed entry. That is so if no
// other whole log is newer, and every majority of the set includes one of these logs.
func (w *wreck) hasAll(set *metasvc.ReplicaSet, source metasvc.Member) bool {
	if set.Intent != nil && (set.Intent.Kind == metasvc.IntentMembers || set.Intent.Kind == metasvc.IntentRefound) {
		return false
	}
	whole := 0
	for _, m := range set.Members {
		r := w.remains[m]
		if !r.Log || r.Damage != "" || r.Doubt != "" || r.Diverged {
			continue
		}
		stranger := slices.ContainsFunc(r.Voters, func(id quorate.ReplicaID) bool { return !set.HasMember(id) })
		if stranger || len(r.Voters) != len(set.Members) || w.compareLogs(m, source) > 0 {
			return false
		}
		whole++
	}
	return whole >= len(set.Members)-len(set.Members)/2
}

// plan returns what a recovery does with a set, or nil if the set needs none. The error
// says why there is no plan.
func (w *wreck) plan(set *metasvc.ReplicaSet) (*RecoveredSet, error) {
	times, policy := set.ReadRange(), w.m.Policy(w.m.BucketOf(set).Policy)
	p := &RecoveredSet{
		ID: set.ID, Policy: policy.Name, Shard: set.Shard, Start: times.Start, End: times.End, State: set.State.String(),
		command: metasvc.Refound{Set: set.ID, Version: set.Bounds.Version},
	}
	server, served := w.server(set)
	if set.State == metasvc.ReplicaSetSealed {
		if w.copyFile(p, set) {
			return p, nil
		}
	} else if damagedAlone := len(set.Holders()) == 1 && w.remains[server].Damage != ""; !damagedAlone && (served || w.hasMajority(set)) {
		return nil, nil //nolint:nilnil // see above
	}
	for _, m := range set.Holders() {
		if w.silent[m.Node] {
			return nil, quorate.Errorf(quorate.Unavailable, "node %s does not answer, and may have the best copy of set %d: start it, or name it in --lost", m.Node.Name, set.ID)
		}
	}
	sources := w.sources(set)
	if overlay := w.m.BucketOf(set).Overlays[set.Shard]; overlay != nil && overlay != set && overlay.State != metasvc.ReplicaSetForming {
		sources = nil // the overlay takes its place
	}
	return p, w.goOn(p, set, sources, policy)
}

// copyFile plans new copies of a sealed set's file, and reports whether there is one to copy. A damaged
// one is given up only if the operator has named the set.
func (w *wreck) copyFile(p *RecoveredSet, set *metasvc.ReplicaSet) bool {
	damaged := ""
	for _, m := range set.Members {
		switch s := w.status[m]; {
		case w.lost[m.Node] || !w.remains[m].File && (s.Serving != "file" || s.Remote):
		case s.Differs:
			damaged = m.Node.Name
		default:
			p.Action, p.Source, p.Why = ActionCopy, m.Node.Name, "its file has survived"
			return true
		}
	}
	inArchive := set.InArchive()
	readsArchive := slices.ContainsFunc(set.Members, func(m metasvc.Member) bool { return w.status[m].Remote })
	if w.named[set.ID] && inArchive || !inArchive && readsArchive {
		p.unusable = w.checkSealed(set)
		inArchive = p.unusable == nil
	}
	switch {
	case inArchive:
		p.Action, p.Source, p.Why = ActionCopy, SourceArchive, "the archive has its file"
	case damaged != "" && w.named[set.ID]:
		p.unusable = errors.New("its file on " + damaged + " is damaged, and is set aside for quorate import --unused")
	case damaged != "":
		p.Action, p.Source, p.unusable = ActionCopy, damaged, nil
		p.MayLoseWrites, p.Why = true, "the only file that is left is damaged: queries that touch the damage fail"
	}
	return p.Action == ActionCopy
}

// goOn plans to refound a set from the best of its sources and its tail, or else empty.
func (w *wreck) goOn(p *RecoveredSet, set *metasvc.ReplicaSet, sources []metasvc.Member, policy *metasvc.Policy) error {
	point := w.betterPoint(set, sources)
	if point != "" {
		p.unusable = w.checkTail(point, set.ID)
	}
	resumes := point != "" && p.unusable == nil
	if len(sources) > 0 && !resumes {
		w.refound(p, set, w.best(sources))
	} else if err := w.empty(p, set, policy); err != nil {
		return err
	}
	w.excuse(p, set, policy)
	switch {
	case resumes:
		w.resume(p, set, point, sources)
		return nil
	case p.unusable != nil:
		p.MayLoseWrites, p.command.LostUntil, p.Why = true, w.now.UnixMilli(), "its best copy cannot be read whole: "+p.unusable.Error()
	case p.Action == ActionEmpty && p.MayLoseWrites && w.hasShard(set):
		p.Why = "no replica is left, and the archive lacks its last file"
	}
	if p.Action == ActionEmpty && set.Sealed != nil {
		p.Why = fmt.Sprintf("it starts without its %d samples, since %s", set.Sealed.File.Samples, p.Why)
	}
	w.takeBack(p, set)
	return nil
}

// avoidableLoss returns the AvoidableLoss of a plan.
func (w *wreck) avoidableLoss(plan *Recovery) string {
	for _, p := range plan.Sets {
		switch {
		case p.MayLoseWrites && w.unread != nil:
			return fmt.Sprintf("the archive may have writes that this plan loses, and cannot be read: %v", w.unread)
		case p.unusable != nil:
			return fmt.Sprintf("the best copy of a set cannot be read whole, such as that of set %d: %v", p.ID, p.unusable)
		}
	}
	return ""
}

func (w *wreck) refound(p *RecoveredSet, set *metasvc.ReplicaSet, source metasvc.Member) {
	r := w.remains[source]
	p.Action, p.Source, p.NewestSample, p.MayLoseWrites = ActionRefound, source.Node.Name, r.Newest, true
	p.command.Node, p.command.Source = source.Node, source.Replica
	sealed := set.State == metasvc.ReplicaSetSealed
	switch base := w.m.Set(set.Base); {
	case r.Damage != "":
		p.command.LostUntil, p.Why = w.now.UnixMilli(), "only what can be read is kept: "+r.Damage
	case r.Diverged:
		p.command.LostUntil, p.Why = w.now.UnixMilli(), "the only source is known to differ from the replicas that are lost"
	case slices.ContainsFunc(w.sources(set), func(m metasvc.Member) bool { return w.compareLogs(m, source) > 0 && w.remains[m].Newest != nil }):
		p.command.LostUntil, p.Why = w.now.UnixMilli(), "the source lacks writes that a damaged replica has; its files are kept for `quorate import --unused`"
	case sealed && set.Base != 0 && (base == nil || !base.KeptOn(source.Node)):
		p.command.LostUntil, p.Why = w.now.UnixMilli(), "its file is lost, and the source has only late samples"
	case sealed:
		p.Why = "its file is lost, and the source's log is not the sealed one; deleted samples may come back"
	case w.hasAll(set, source):
		p.MayLoseWrites, p.Why = false, "the source has every acknowledged write"
	case r.Doubt != "":
		p.Why = "the source may lack the last writes: " + r.Doubt
	default:
		p.Why = "the source may lack writes that only the other replicas had"
	}
}

// empty plans a set without a source, on the data node that gets the fewest such sets.
func (w *wreck) empty(p *RecoveredSet, set *metasvc.ReplicaSet, policy *metasvc.Policy) error {
	nodes := slices.DeleteFunc(slices.Clone(w.m.Nodes()), func(n *metasvc.Node) bool {
		return w.lost[n.ID] || w.silent[n.ID] || n.State != metasvc.NodeActive || n.Roles&metasvc.RoleData == 0 ||
			len(policy.Zones) > 0 && !slices.Contains(policy.Zones, n.Zone)
	})
	if len(nodes) == 0 {
		return quorate.Errorf(quorate.Unavailable, "no node can take set %d of policy %q: start a data node first", set.ID, policy.Name)
	}
	to := slices.MinFunc(nodes, func(a, b *metasvc.Node) int { return cmp.Compare(w.given[a.ID], w.given[b.ID]) }).ID
	w.given[to]++
	p.Action, p.MayLoseWrites, p.Why = ActionEmpty, true, "no replica is left: all its samples are lost"
	p.command.Node, p.command.LostUntil = to, w.now.UnixMilli()
	return nil
}

// excuse corrects the plan of a set that had no samples, or is unlikely to have had any.
func (w *wreck) excuse(p *RecoveredSet, set *metasvc.ReplicaSet, policy *metasvc.Policy) {
	switch {
	case p.NewestSample != nil:
	case set.KnownUnwritten(w.m.Version):
		p.MayLoseWrites, p.Why = false, "it has never accepted a write"
		p.command.LostUntil, p.command.IfUnwritten = 0, true
	case p.MayLoseWrites && p.Start > max(policy.Reach, w.now.Add(policy.FutureBound).UnixMilli()):
		p.Why = "its time has not begun: only a node with a wrong clock can have accepted samples"
	}
}

// warnings says what the operator has to do after the recovery.
func (w *wreck) warnings() (list []string) {
	if w.unread != nil {
		list = append(list, fmt.Sprintf("the archive may have newer copies of open sets, and is not in this plan: %v", w.unread))
	}
	for _, p := range w.m.Policies() {
		fit := 0
		for _, n := range w.m.Nodes() {
			if !w.lost[n.ID] && n.State == metasvc.NodeActive && n.Roles&metasvc.RoleData != 0 && (len(p.Zones) == 0 || slices.Contains(p.Zones, n.Zone)) {
				fit++
			}
		}
		if fit < p.Replicas {
			list = append(list, fmt.Sprintf("policy %q wants %d replicas, and has nodes for %d. Start %d more on empty data directories: "+
				"until then, samples have fewer copies and no new bucket is planned", p.Name, p.Replicas, fit, p.Replicas-fit))
		}
	}
	return list
}
