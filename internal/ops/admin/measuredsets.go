package admin

import (
	"context"
	"encoding/hex"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// MeasuredSet is one set in the response of GET /api/v1/admin/cluster/sets?detail=1. Values
// that nobody knows are missing.
type MeasuredSet struct {
	Set

	// Samples, Series and Bytes are those of one replica. For a set that runs on its log, they
	// are those of the replica that has applied most of it, and Bytes includes the log.
	Samples *uint64 `json:"samples,omitempty"`
	Series  *uint64 `json:"series,omitempty"`
	Bytes   *uint64 `json:"bytes,omitempty"`
	// Checksum is that of the samples of a sealed set.
	Checksum string `json:"checksum,omitempty"`
	// CheckedAt is when the files of a replica were last compared with their hashes: of the
	// replica for which that is the longest ago. Replicas that were not checked since their
	// node started do not count.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// Differing are replicas whose samples are not those of the others.
	Differing []quorate.ReplicaID `json:"differing,omitempty"`
	// Lag is how many log entries each follower lacks that its leader has applied.
	Lag map[quorate.ReplicaID]uint64 `json:"lag,omitempty"`

	applied uint64
}

// measureSets lists the sets for which wanted returns true, with what one request to each
// node tells about their replicas.
func (a *setAPI) measureSets(ctx context.Context, wanted func(*metasvc.ReplicaSet) bool) []MeasuredSet {
	replicas := a.cluster.gatherReplicas(ctx, 0, wanted)
	m, sets := a.client.Map(), a.cluster.listClusterSets(ctx, wanted)
	list := make([]MeasuredSet, len(sets))
	places := make(map[quorate.ReplicaSetID]*MeasuredSet, len(sets))
	for i, set := range sets {
		list[i].Set = set
		places[set.Set] = &list[i]
		if record := m.Set(set.Set); record != nil {
			list[i].readRecord(record)
		}
	}
	for i := range replicas {
		if set := places[replicas[i].Set]; set != nil { // else it was dropped meanwhile
			set.add(&replicas[i])
		}
	}
	return list
}

// readRecord adds what the metadata know.
func (s *MeasuredSet) readRecord(set *metasvc.ReplicaSet) {
	if sealed := set.Sealed; sealed != nil {
		file := sealed.File
		s.Samples, s.Series, s.Bytes, s.Checksum = &file.Samples, &file.Series, &file.Bytes, hex.EncodeToString(sealed.Checksum[:])
	}
	if set.State == metasvc.ReplicaSetDisputed { // no majority has the same samples
		for _, report := range set.Reports {
			s.Differing = append(s.Differing, report.Replica)
		}
	}
}

// add adds what a node says about its replica.
func (s *MeasuredSet) add(r *Replica) {
	if !r.CheckedAt.IsZero() && (s.CheckedAt.IsZero() || r.CheckedAt.Before(s.CheckedAt)) {
		s.CheckedAt = r.CheckedAt
	}
	if r.Differs && s.State != metasvc.ReplicaSetDisputed.String() {
		s.Differing = append(s.Differing, r.Replica)
	}
	if r.Lag != nil && !r.Leader {
		if s.Lag == nil {
			s.Lag = make(map[quorate.ReplicaID]uint64)
		}
		s.Lag[r.Replica] = *r.Lag
	}
	if r.Serving != "log" || s.Checksum != "" || s.Samples != nil && r.Applied < s.applied {
		return
	}
	s.applied = r.Applied
	bytes := uint64(max(0, r.FileBytes+r.LogBytes))
	s.Samples, s.Bytes, s.Series = &r.Samples, &bytes, nil
	if r.Series > 0 || r.Samples == 0 { // else its node is of an earlier version
		s.Series = &r.Series
	}
}
