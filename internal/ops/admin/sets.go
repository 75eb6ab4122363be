package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// Set is one set of the cluster in the response of GET /api/v1/admin/cluster/sets.
type Set struct {
	Set     quorate.ReplicaSetID `json:"set"`
	Bucket  quorate.BucketID     `json:"bucket"`
	Shard   int                  `json:"shard"`
	Start   string               `json:"start"`
	End     string               `json:"end"`
	State   string               `json:"state"`
	Base    quorate.ReplicaSetID `json:"base,omitempty"`
	Members []string             `json:"members"`
	Leader  string               `json:"leader,omitempty"`
	Change  string               `json:"change,omitempty"`
	Broken  []string             `json:"broken"`
	// Cold means that only an archive has the set's file.
	Cold bool `json:"cold,omitempty"`
}

func listClusterSet(set *metasvc.ReplicaSet, leaders map[quorate.ReplicaSetID]string, broken map[quorate.ReplicaSetID][]string) Set {
	l := Set{
		Set: set.ID, Bucket: set.Bucket, Shard: set.Shard, Start: quorate.FormatTime(set.Bounds.Range.Start),
		End: quorate.FormatTime(set.Bounds.Range.End), State: set.State.String(), Base: set.Base,
		Leader: leaders[set.ID], Broken: broken[set.ID], Members: []string{}, Cold: set.Cold,
	}
	for _, m := range set.Members {
		l.Members = append(l.Members, listedMember(m))
	}
	if set.Intent != nil {
		l.Change = set.Intent.Kind.String()
	}
	if change, changing := set.Changing(); changing {
		l.Change = strings.TrimSpace(describeChange(change))
	}
	return l
}

// listClusterSets lists the sets for which wanted returns true; nil wants all.
func (in *inspector) listClusterSets(ctx context.Context, wanted func(*metasvc.ReplicaSet) bool) []Set {
	leaders, broken := leadersOf(in.clusterBeats(ctx), in.now())
	list := []Set{}
	for _, set := range in.client.Map().Sets() {
		if wanted == nil || wanted(set) {
			list = append(list, listClusterSet(set, leaders, broken))
		}
	}
	return list
}

// setAPI shows sets and their replicas, flushes them, and discards those that nobody serves.
type setAPI struct {
	self    quorate.NodeID
	client  *metasvc.Client
	cluster *inspector
	local   Replicas
	now     func() time.Time
}

func (a *setAPI) clusterSets(r *http.Request) (any, error) {
	node, err := optionalNode(a.client.Map(), r.FormValue("node"))
	if err != nil {
		return nil, err
	}
	bucket := r.FormValue("bucket")
	var wanted func(*metasvc.ReplicaSet) bool
	if bucket != "" || node != (quorate.NodeID{}) {
		wanted = func(set *metasvc.ReplicaSet) bool {
			_, here := set.MemberOn(node)
			return (bucket == "" || bucket == set.Bucket.String()) && (here || node == quorate.NodeID{})
		}
	}
	switch detail := r.FormValue("detail"); detail {
	case "1":
		return a.measureSets(r.Context(), wanted), nil
	case "", "0":
		return a.cluster.listClusterSets(r.Context(), wanted), nil
	default:
		return nil, quorate.Errorf(quorate.Invalid, "detail %q is neither 0 nor 1", detail)
	}
}

// listedMember describes one replica of a set.
func listedMember(m metasvc.Member) string { return fmt.Sprintf("%d@%s", m.Replica, m.Node.Name) }

func listedMembers(members []metasvc.Member) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = listedMember(m)
	}
	return strings.Join(names, ", ")
}

func describeChange(c metasvc.MemberChange) (text string) {
	if c.Add.Replica != 0 {
		text = "adds " + listedMember(c.Add)
	}
	if c.Remove != 0 {
		text += fmt.Sprintf(" removes %d", c.Remove)
	}
	return text
}
