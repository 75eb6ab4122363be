package admin

import (
	"context"
	"encoding/hex"
	"net/http"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// SetDetails is a set with its replicas and any changes in progress.
type SetDetails struct {
	Set

	Policy        string                `json:"policy,omitempty"`
	Generation    int                   `json:"generation"`
	BoundsVersion quorate.BoundsVersion `json:"bounds_version"`
	Term          uint64                `json:"term,omitempty"`
	Pending       bool                  `json:"pending"`
	SealAsked     bool                  `json:"seal_asked"`
	Intent        *Intent               `json:"intent,omitempty"`
	LastIntent    *Intent               `json:"last_intent,omitempty"`
	Formed        []quorate.ReplicaID   `json:"formed"`
	Sealed        *Seal                 `json:"sealed,omitempty"`
	Reports       []SealReport          `json:"seal_reports,omitempty"`
	Deletions     int                   `json:"deletions"`
	Replicas      []Replica             `json:"replicas"`
}

// Intent is a structural change, in progress or complete.
type Intent struct {
	ID   metasvc.IntentID `json:"id"`
	Kind string           `json:"kind"`
	// Term is the metadata group's term in which a change in progress was decided.
	Term uint64 `json:"term,omitempty"`
	// Index is the position in the set's log of a complete change.
	Index uint64 `json:"index,omitempty"`
}

// Seal describes a set's seal.
type Seal struct {
	Index    uint64 `json:"index"`
	Voters   int    `json:"voters"`
	Checksum string `json:"checksum"`
	File     string `json:"file"`
	Bytes    uint64 `json:"bytes"`
	Series   uint64 `json:"series"`
	Samples  uint64 `json:"samples"`
}

// SealReport is a replica's report of the seal.
type SealReport struct {
	Replica  quorate.ReplicaID `json:"replica"`
	Index    uint64            `json:"index"`
	Checksum string            `json:"checksum"`
	Built    bool              `json:"built"`
}

func (a *setAPI) describeSet(r *http.Request) (any, error) {
	m := a.client.Map()
	set, err := findSet(m, r)
	if err != nil {
		return nil, err
	}
	d := a.setRecord(r.Context(), set)
	d.Deletions = len(m.DeletionsOf(set.ID))
	d.Replicas = a.cluster.gatherReplicas(r.Context(), set.ID, nil)
	for _, l := range d.Replicas {
		d.Term = max(d.Term, l.Term)
		if l.Broken != "" {
			d.Broken = append(d.Broken, listedMember(metasvc.Member{Node: l.on, Replica: l.Replica})+": "+l.Broken)
		}
		if l.Leader && l.Term == d.Term {
			d.Leader = listedMember(metasvc.Member{Node: l.on, Replica: l.Replica})
		}
	}
	for _, p := range m.Policies() {
		if slices.ContainsFunc(m.Buckets(p.ID), func(b *metasvc.Bucket) bool { return b.ID == set.Bucket }) {
			d.Policy = p.Name
		}
	}
	return d, nil
}

// setRecord returns the metadata of a set.
func (a *setAPI) setRecord(ctx context.Context, set *metasvc.ReplicaSet) SetDetails {
	leaders, _ := leadersOf(a.cluster.clusterBeats(ctx), a.now())
	d := SetDetails{
		Set: listClusterSet(set, leaders, nil), Generation: set.Generation, BoundsVersion: set.Bounds.Version,
		Pending: set.Pending, SealAsked: set.SealAsked, Formed: set.Formed,
	}
	if i := set.Intent; i != nil {
		d.Intent = &Intent{ID: i.ID, Kind: i.Kind.String(), Term: i.Term}
	}
	if i := set.Done; i != nil {
		d.LastIntent = &Intent{ID: i.ID, Kind: i.Kind.String(), Index: i.LogIndex}
	}
	if s := set.Sealed; s != nil {
		d.Sealed = &Seal{
			Index: s.Index, Voters: s.Voters, Checksum: hex.EncodeToString(s.Checksum[:]), File: hex.EncodeToString(s.File.Hash[:]),
			Bytes: s.File.Bytes, Series: s.File.Series, Samples: s.File.Samples,
		}
	}
	for _, r := range set.Reports {
		d.Reports = append(d.Reports, SealReport{Replica: r.Replica, Index: r.Index, Checksum: hex.EncodeToString(r.Checksum[:]), Built: r.File != nil})
	}
	return d
}
