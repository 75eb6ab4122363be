package archive

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/counttext"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Restore says how a new cluster is made from a point (PROTOCOL 42).
type Restore struct {
	Choice
	// Tenant is the name of the only tenant that stays, or empty for all.
	Tenant string
	// Cluster is the new cluster, and Founder its first node. Expect is how many nodes it waits for.
	Cluster quorate.ClusterID
	Founder clusterstate.NodeSpec
	Expect  int
	Now     time.Time
}

// Restore returns the chosen point, and the metadata of a cluster that is restored from it.
func (f *Folder) Restore(ctx context.Context, r Restore) (*Point, *clusterstate.Dump, error) {
	c, err := f.Catalog(ctx)
	if err != nil {
		return nil, nil, err
	}
	p, err := f.LoadChosen(ctx, c, r.Choice)
	if err != nil {
		return nil, nil, err
	}
	if r.Backup == "" && r.Point == "" {
		if err := c.checkUnforked(p); err != nil {
			return nil, nil, err
		}
	}
	l, err := f.List(ctx)
	if err == nil {
		_, err = l.MarkLosses(ctx, p)
	}
	if err != nil {
		return nil, nil, err
	}
	s := p.restored(f.URL, r)
	if err := f.revoke(ctx, c, p, s); err != nil {
		return nil, nil, err
	}
	if r.Tenant != "" {
		if err := keepTenant(s, r.Tenant, r.Now); err != nil {
			return nil, nil, err
		}
	}
	if s, err = checked(s); err != nil {
		return nil, nil, err
	}
	dump, err := clusterstate.DumpOf(s, r.Now)
	return p, dump, err
}

// revoke removes the tokens from a restored state that the newest readable point lacks.
func (f *Folder) revoke(ctx context.Context, c Catalog, restored *Point, s *clusterstate.State) error {
	for _, ref := range slices.Backward(c.all()) {
		later := restored
		if ref != restored.Ref {
			var err error
			if later, err = f.Load(ctx, ref); IsLost(err) {
				continue
			} else if err != nil {
				return err
			}
		}
		if ref != c.Newest() && len(s.Tokens) > 0 {
			s.Cluster.Origin.Notes = append(s.Cluster.Origin.Notes, "tokens that were revoked after "+quorate.FormatTime(ref.End)+" are valid again, since the later points are damaged")
		}
		maps.DeleteFunc(s.Tokens, func(id clusterstate.TokenID, _ *clusterstate.Token) bool { return later.State.Tokens[id] == nil })
		break
	}
	return nil
}

func (p *Point) restored(url string, r Restore) *clusterstate.State {
	s, cluster := p.State.Clone(), *p.State.Cluster
	cluster.ID, cluster.Created, cluster.History = r.Cluster, r.Now.UnixMilli(), clusterstate.History{}
	cluster.Origin = &clusterstate.Origin{URL: url, Point: p.Ref.String(), Expect: max(r.Expect, 1), Placing: true, Hold: true, Notes: p.Gaps()}
	s.Cluster = &cluster
	placeOn(s, r.Founder)
	for id, before := range s.Sets {
		set := *before
		set.Members = []clusterstate.Member{{Node: r.Founder.ID, Replica: before.Members[0].Replica}}
		if set.Sealed != nil {
			set.AtOrigin, set.Cold = true, s.Buckets[set.Bucket].OverlayIDs[set.Shard] == 0
		} else if p.Tail(id) != nil {
			set.Point = p.Ref.String()
		}
		s.Sets[id] = &set
	}
	for id, before := range s.Forwarders { // a position means nothing here, where the logs go on differently
		forwarder := *before
		forwarder.Position = ""
		s.Forwarders[id] = &forwarder
	}
	for _, l := range p.Behind {
		if l.Time == 0 {
			s.Sets[s.Buckets[l.Bucket].SetIDs[l.Shard]].LostUntil = p.Start
		}
	}
	return s
}

// Gaps says what a point lacks of the writes that were acknowledged before its round.
func (p *Point) Gaps() (gaps []string) {
	absent, oldest := 0, p.Start
	for _, l := range p.Behind {
		if l.Time == 0 {
			absent++
		} else {
			oldest = min(oldest, l.Time)
		}
	}
	if absent > 0 {
		gaps = append(gaps, fmt.Sprintf("the point is incomplete: the objects of %s were not uploaded yet, or are lost", counttext.Of(absent, "shard of a bucket", "shards of buckets")))
	} else if p.Ref.Through == 0 {
		gaps = append(gaps, "the point is incomplete: the archive has lost objects of it")
	}
	if behind := len(p.Behind) - absent; behind > 0 {
		gaps = append(gaps, fmt.Sprintf("%s may lack writes from %s on", counttext.Of(behind, "shard of a bucket", "shards of buckets"), quorate.FormatTime(oldest)))
	}
	for _, fork := range p.State.Cluster.History.Forks {
		gaps = append(gaps, fmt.Sprintf("another point has writes that this one may lack; quorate import --point=%v adds them", fork.Point))
	}
	return gaps
}

// keepTenant begins the purge of all other tenants (PROTOCOL 30).
func keepTenant(s *clusterstate.State, name string, now time.Time) error {
	kept := s.TenantByName[name]
	if kept == nil {
		names := slices.Sorted(maps.Keys(s.TenantByName))
		return quorate.Errorf(quorate.NotFound, "the point has no tenant %q; it has %d, beginning with %q", name, len(names), names[:min(len(names), 20)])
	}
	for id, t := range s.Tenants {
		if id != kept.ID && t.Purge == 0 {
			purged := *t
			purged.Deleted, purged.Purge = now.UnixMilli(), clusterstate.IntentID(s.Last.Intent+1)
			s.Tenants[id] = &purged
		}
	}
	maps.DeleteFunc(s.Rules, func(_ clusterstate.RuleGroupID, g *clusterstate.RuleGroup) bool { return g.Tenant != kept.ID })
	maps.DeleteFunc(s.Forwarders, func(_ clusterstate.ForwarderID, f *clusterstate.Forwarder) bool { return f.Tenant != kept.ID })
	return nil
}
