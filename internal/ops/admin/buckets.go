package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// Bucket is one bucket in the response of GET /api/v1/admin/buckets.
type Bucket struct {
	Bucket   quorate.BucketID `json:"bucket"`
	Policy   string           `json:"policy"`
	Start    string           `json:"start"`
	End      string           `json:"end"`
	State    string           `json:"state"`
	Sets     int              `json:"sets"`
	Sealed   int              `json:"sealed"`
	Overlays int              `json:"overlays"`
	// Archived counts the sealed sets that an archive has, and Cold those that only an archive has.
	Archived int `json:"archived"`
	Cold     int `json:"cold"`
	// Replicas is how many the policy wants of each set.
	Replicas int `json:"replicas"`
	// Samples is null if no replica of an open set responds.
	Samples *uint64 `json:"samples"`
}

// listBucket describes a bucket. open has the number of samples of each set that is not
// sealed.
func listBucket(p *metasvc.Policy, b *metasvc.Bucket, open map[quorate.ReplicaSetID]uint64) Bucket {
	l := Bucket{
		Bucket: b.ID, Policy: p.Name, Start: quorate.FormatTime(b.Range.Start), End: quorate.FormatTime(b.Range.End),
		State: b.State.String(), Sets: len(b.Sets), Replicas: p.Replicas,
	}
	samples, known := uint64(0), true
	count := func(set *metasvc.ReplicaSet) {
		if set.Sealed != nil {
			samples += set.Sealed.File.Samples
			return
		}
		n, answered := open[set.ID]
		samples += n
		known = known && answered
	}
	for shard, set := range b.Sets {
		if set.Sealed != nil {
			l.Sealed++
		}
		if set.InArchive() {
			l.Archived++
		}
		if set.Cold {
			l.Cold++
		}
		count(set)
		if overlay := b.Overlays[shard]; overlay != nil {
			l.Overlays++
			count(overlay)
		}
	}
	if b.State == metasvc.BucketOpen && l.Sealed == l.Sets {
		l.State = "sealed" // its record stays open, because overlays take late samples
	}
	if known {
		l.Samples = &samples
	}
	return l
}

// openSamples counts the samples of each set that is not sealed. It uses the replica
// with the most samples, because others may lag.
func (in *inspector) openSamples(ctx context.Context) map[quorate.ReplicaSetID]uint64 {
	samples := make(map[quorate.ReplicaSetID]uint64)
	for _, r := range in.gatherReplicas(ctx, 0, func(s *metasvc.ReplicaSet) bool { return s.Sealed == nil }) {
		if r.Broken == "" {
			samples[r.Set] = max(samples[r.Set], r.Samples)
		}
	}
	return samples
}

// bucketAPI shows, cuts and seals buckets.
type bucketAPI struct {
	client  *metasvc.Client
	cluster *inspector
	local   Replicas
	now     func() time.Time
}

func (a *bucketAPI) list(r *http.Request) (any, error) {
	samples := a.cluster.openSamples(r.Context())
	m, list := a.client.Map(), []Bucket{}
	for _, p := range m.Policies() {
		for _, b := range m.Buckets(p.ID) {
			list = append(list, listBucket(p, b, samples))
		}
	}
	return list, nil
}

// BucketDetails is a bucket with its sets and their overlays.
type BucketDetails struct {
	Bucket

	OnDemand bool   `json:"on_demand"`
	Cut      bool   `json:"cut"`
	Pending  bool   `json:"pending"`
	Planned  string `json:"planned"`
	List     []Set  `json:"set_list"`
}

func (a *bucketAPI) describeBucket(r *http.Request) (any, error) {
	id, err := parseNumber[quorate.BucketID](r, "bucket")
	if err != nil {
		return nil, err
	}
	m := a.client.Map()
	for _, p := range m.Policies() {
		for _, b := range m.Buckets(p.ID) {
			if b.ID == id {
				return BucketDetails{
					Bucket: listBucket(p, b, a.cluster.openSamples(r.Context())), OnDemand: b.OnDemand, Cut: b.Cut, Pending: b.Pending, Planned: quorate.FormatTime(b.Planned),
					List: a.cluster.listClusterSets(r.Context(), func(set *metasvc.ReplicaSet) bool { return set.Bucket == id }),
				}, nil
			}
		}
	}
	return nil, quorate.Errorf(quorate.NotFound, "bucket %d does not exist, or is dropped", id)
}

// cut ends the current bucket of a policy early.
func (a *bucketAPI) cut(r *http.Request) (any, error) {
	p, err := findPolicy(a.client.Map(), r.FormValue("policy"))
	if err != nil {
		return nil, err
	}
	at, err := a.client.CutBucket(r.Context(), p.ID)
	if err != nil {
		return nil, err
	}
	return struct {
		Policy string `json:"policy"`
		At     string `json:"at"`
	}{p.Name, quorate.FormatTime(at)}, nil
}
