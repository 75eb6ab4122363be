package clusterstate

import (
	"bytes"
	"slices"

	"github.com/quorate/quorate"
)

func (c CreateDelete) apply(s *State, _ uint64) any {
	tenant, r := checkDeletion(c.Body)
	if r == nil {
		r = checkRising("set", c.Sets)
	}
	switch {
	case r != nil:
		return r
	case s.Tenants[tenant] == nil:
		return Refuse(ReasonNotFound, "tenant %d of the deletion does not exist", tenant)
	case len(c.Sets) == 0:
		return Refuse(ReasonInvalid, "the deletion names no set")
	}
	for _, id := range c.Sets {
		if r := s.checkDeletable(id); r != nil {
			return r
		}
	}
	total, sets := len(c.Body), len(c.Sets)
	for _, d := range ByKey(s.Deletions) {
		// A sealed set gets no new samples, so deleting them again would change
		// nothing. Without this check, a deletion that is repeated for ever would
		// fill the table.
		if bytes.Equal(d.Body, c.Body) && !slices.ContainsFunc(c.Sets, func(id quorate.ReplicaSetID) bool { return !d.names(id) }) {
			return DeleteResult{Index: s.Index, Deletion: d.ID}
		}
		total += len(d.Body)
		sets += len(d.Sets)
	}
	if len(s.Deletions) >= MaxDeletions {
		return Refuse(ReasonBudget, "%d deletions on sealed data are kept already, the most there may be, until tombstones are cleaned", len(s.Deletions))
	}
	if total > maxDeletionBytes {
		return Refuse(ReasonBudget, "the deletions on sealed data would take %d bytes, over the limit of %d, until tombstones are cleaned", total, maxDeletionBytes)
	}
	if sets > MaxDeletionSets {
		return Refuse(ReasonBudget, "the deletions on sealed data would name %d sets, over the limit of %d, until tombstones are cleaned", sets, MaxDeletionSets)
	}
	s.Last.Deletion++
	s.PutDeletion(&DeletionRecord{
		ID:        s.Last.Deletion,
		Body:      c.Body,
		Sets:      c.Sets,
		Pending:   true,
		Announced: s.Index,
	})
	return DeleteResult{Index: s.Index, Deletion: s.Last.Deletion}
}

// checkDeletable checks whether metasvc stores deletions for a set. A set that is
// not sealed has them in its own log.
//
// No deletion is accepted while an overlay is being sealed into the set. The
// deletion must remove only the samples that were written before it. The seal's
// place in the log separates older from newer samples only if the deletion is known
// before the intent.
func (s *State) checkDeletable(id quorate.ReplicaSetID) *Refusal {
	set := s.Sets[id]
	if set == nil {
		if id == 0 || uint64(id) > s.Last.Set {
			return Refuse(ReasonNotFound, "set %d does not exist", id)
		}
		return Refuse(ReasonOutdated, "set %d is gone", id)
	}
	bucket := s.Buckets[set.Bucket]
	switch {
	case set.State == ReplicaSetDropping || set.Pending && set.State == ReplicaSetSealed || bucket.State == BucketDropping:
		return Refuse(ReasonOutdated, "set %d was replaced or is dropped", id)
	case set.State != ReplicaSetSealed:
		return Refuse(ReasonBusy, "set %d is %s: it has no deletions but those in its log", id, set.State)
	}
	if overlay := s.Sets[bucket.OverlayIDs[set.Shard]]; overlay != nil && overlay.Sealing() != nil {
		return Refuse(ReasonBusy, "set %d: its overlay %d is being sealed", id, overlay.ID)
	}
	return nil
}

func (c EffectDelete) apply(s *State, _ uint64) any {
	d := s.Deletions[c.Deletion]
	if d == nil {
		return Refuse(ReasonNotFound, "deletion %d does not exist", c.Deletion)
	}
	if d.Pending {
		effective := *d
		effective.Pending = false
		s.PutDeletion(&effective)
	}
	return DeleteResult{Index: s.Index, Deletion: d.ID}
}

// forgetDeletions removes the sets from all deletions, and removes deletions
// without any set left. The IDs must be in rising order. Pass all sets of a bucket
// at once: a deletion may name thousands of sets, and each change copies them.
func (s *State) forgetDeletions(sets ...quorate.ReplicaSetID) {
	for _, d := range ByKey(s.Deletions) {
		kept := make([]quorate.ReplicaSetID, 0, len(d.Sets))
		for _, id := range d.Sets {
			if _, gone := slices.BinarySearch(sets, id); !gone {
				kept = append(kept, id)
			}
		}
		switch len(kept) {
		case len(d.Sets):
		case 0:
			s.RemoveDeletion(d)
		default:
			rest := *d
			rest.Sets = slices.Clip(kept)
			s.PutDeletion(&rest)
		}
	}
}

// removeDeletionsOf removes the deletions of a removed tenant. They would otherwise stay with the sets that had
// none of its samples. One that a seal is applying must stay, because that seal names it.
func (s *State) removeDeletionsOf(tenant quorate.TenantID) {
	isApplied := func(id quorate.ReplicaSetID) bool {
		set := s.Sets[id]
		overlay := s.Sets[s.Buckets[set.Bucket].OverlayIDs[set.Shard]]
		return overlay != nil && overlay.Sealing() != nil
	}
	for _, d := range ByKey(s.Deletions) {
		if owner, _ := checkDeletion(d.Body); owner == tenant && !slices.ContainsFunc(d.Sets, isApplied) {
			s.RemoveDeletion(d)
		}
	}
}
