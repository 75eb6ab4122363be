package hatracker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/metasvc"
)

// A series keeps its own cluster or replica label, so one server may make many claims. But a proxy
// may also put several servers into one request. The metric up tells them apart: Prometheus writes
// it for each scrape, without the labels of the exporter.
//
// A *home* is a group that has sent up. A *guest* is a value of the cluster label that has neither
// up nor an election, and arrives beside other values. Guests share the verdict of their home.

// sender identifies a replica of a group.
type sender struct {
	tenant      quorate.TenantID
	group, name string
}

func senderOf(r *haclaim.Request, c *haclaim.Claim) sender {
	return sender{r.Tenant, c.Cluster, c.Replica}
}

func timingOf(r *haclaim.Request) timing { return timing(max(r.Options.Failover, limits.MinFailover)) }

func replicaOf(r *haclaim.Request, c *haclaim.Claim) replica {
	return replica{
		sender: senderOf(r, c), timing: timingOf(r), maxGroups: r.Options.Max,
		oldest: c.Oldest, newest: c.Newest, early: c.Early, connection: r.Connection, forwarded: r.Forwarded,
	}
}

// Decide implements haclaim.Judge.
func (e *Elections) Decide(ctx context.Context, r *haclaim.Request) {
	if len(r.Claims) > 0 {
		e.decideClaims(ctx, r)
	}
	if !r.Import {
		e.checkMissingLabels(r)
		e.watch(r)
	}
}

// decideClaims finds the group of each claim, and sets its verdict.
func (e *Elections) decideClaims(ctx context.Context, r *haclaim.Request) {
	m := e.meta.Map()
	isGroup := func(c *haclaim.Claim) bool { return c.Up || m.Election(r.Tenant, c.Cluster) != nil }
	if len(r.Claims) == 1 && (isGroup(&r.Claims[0]) || !e.guests.has(senderOf(r, &r.Claims[0]))) {
		if !r.Import {
			e.decide(ctx, r, &r.Claims[0], nil)
		}
		return
	}
	// The likeliest sender comes first, so that it wins an election.
	claims := make([]*haclaim.Claim, len(r.Claims))
	for i := range claims {
		claims[i] = &r.Claims[i]
	}
	slices.SortStableFunc(claims, func(a, b *haclaim.Claim) int {
		switch {
		case a.Up == b.Up:
			return cmp.Compare(b.Series, a.Series)
		case a.Up:
			return -1
		}
		return 1
	})
	e.checkReplicaLabel(r, claims)
	if r.Import {
		return
	}
	if slices.ContainsFunc(claims, func(c *haclaim.Claim) bool { return c.Replica != claims[0].Replica }) {
		e.decideProxied(ctx, r, claims)
		return
	}
	var groups, guests []*haclaim.Claim
	for _, c := range claims {
		if isGroup(c) {
			groups = append(groups, c)
		} else {
			guests = append(guests, c)
		}
	}
	home, some := e.homeAmong(r, groups)
	if !some {
		if home = e.lastHome(r, guests); home != nil {
			groups = append(groups, home)
		}
	}
	for _, c := range groups {
		if c == home {
			e.decide(ctx, r, c, guests)
		} else {
			e.decide(ctx, r, c, nil)
		}
	}
	if home == nil && len(guests) > 0 {
		e.decideHomeless(ctx, r, guests)
	}
}

// decideProxied judges a request with several replicas. It has no guests, since their home is unclear.
func (e *Elections) decideProxied(ctx context.Context, r *haclaim.Request, claims []*haclaim.Claim) {
	e.homeAmong(r, claims) // notes that the homes share requests
	all := make(map[sender]*haclaim.Claim, len(claims))
	for _, c := range claims {
		all[senderOf(r, c)] = c
	}
	for _, c := range claims {
		from := replicaOf(r, c)
		c.Verdict = e.judge(ctx, &from, all)
		e.noteHome(r, c)
	}
}

// decide sets the verdict of a claim and its guests, by the election of the claim's group.
func (e *Elections) decide(ctx context.Context, r *haclaim.Request, c *haclaim.Claim, guests []*haclaim.Claim) {
	from := replicaOf(r, c)
	for _, guest := range guests {
		from.newest, from.early = max(from.newest, guest.Newest), max(from.early, guest.Early)
	}
	c.Verdict = e.judge(ctx, &from, nil)
	for _, guest := range guests {
		guest.Verdict = c.Verdict
		e.guests.noteHome(senderOf(r, guest), c.Cluster, e.now())
	}
	if len(guests) > 0 && c.Verdict.Stored == nil && r.Warning == "" { // only the sender knows whether this is right
		r.Warning = fmt.Sprintf("series with %s=%q come without the metric up, so they count as series of HA cluster %q", r.Options.ClusterLabel, guests[0].Cluster, c.Cluster)
	}
	e.noteHome(r, c)
}

// noteHome notes the sender of a claim as a home, if it is one.
func (e *Elections) noteHome(r *haclaim.Request, c *haclaim.Claim) {
	if c.Up && e.meta.Map().Election(r.Tenant, c.Cluster) != nil {
		e.homes.note(senderOf(r, c), e.now())
	}
}

// homeAmong returns the only home among the claims of a request, or nil. Homes that share requests
// take no guests: each server's copy of a guest could follow a different election, and be dropped.
// some is false if there is no home at all.
func (e *Elections) homeAmong(r *haclaim.Request, claims []*haclaim.Claim) (home *haclaim.Claim, some bool) {
	homes := slices.DeleteFunc(slices.Clone(claims), func(c *haclaim.Claim) bool { return !c.Up && !e.homes.has(senderOf(r, c)) })
	if len(homes) == 1 && !e.mixed.has(senderOf(r, homes[0])) {
		return homes[0], true
	}
	if len(homes) > 1 {
		for _, c := range homes {
			e.mixed.note(senderOf(r, c), e.now())
		}
	}
	return nil, len(homes) > 0
}

// lastHome returns a claim without samples for the home that guests had in earlier requests, or nil.
// A large scrape fills whole requests with guests.
func (e *Elections) lastHome(r *haclaim.Request, guests []*haclaim.Claim) *haclaim.Claim {
	home := &haclaim.Claim{Newest: haclaim.None, Early: haclaim.None}
	for _, c := range guests {
		group, known := e.guests.home(senderOf(r, c))
		if !known {
			continue
		}
		if group == "" || home.Cluster != "" && home.Cluster != group {
			return nil
		}
		home.Cluster, home.Replica = group, c.Replica
	}
	if from := senderOf(r, home); !e.homes.has(from) || e.mixed.has(from) {
		return nil
	}
	return home
}

// decideHomeless judges guests whose home is unknown. They become groups, but leave half of
// the tenant's limit to real ones. The others are stored from every replica.
func (e *Elections) decideHomeless(ctx context.Context, r *haclaim.Request, guests []*haclaim.Claim) {
	room := (cmp.Or(r.Options.Max, metasvc.MaxElections) + 1) / 2
	young := e.now().Sub(e.started) < timingOf(r).gap()
	for _, election := range e.meta.Map().Elections() {
		if election.Tenant != r.Tenant {
			continue
		}
		if young && time.UnixMilli(election.Seen).Before(e.started) {
			return // after a restart, the next scrape shows the homes again
		}
		room--
	}
	for i, c := range guests {
		if i >= room {
			e.warn(r, "series with %s=%q are stored from every replica: the label seems to be their own, and their HA cluster is unknown; set ha_cluster_label to a label that no series has",
				r.Options.ClusterLabel, c.Cluster)
			return
		}
		e.decide(ctx, r, c, nil)
	}
}
