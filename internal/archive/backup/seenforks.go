package backup

import (
	"math"
	"slices"

	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// notEnded is later than every round.
const notEnded = math.MaxInt64

// seenForks are the forks of the last point, and those that the metadata have had since.
//
// A fork ends when the cluster has its samples, but points have them only after the next uploads.
// Until then, points go on naming the fork. So a restore does not pass over it, and no collection
// deletes it (PROTOCOL 43).
type seenForks []seenFork

type seenFork struct {
	clusterstate.Fork
	// endedBy is the start (ms) of the first round that uploaded after the fork's end, or notEnded.
	endedBy int64
}

// add adds those of some forks that are new.
func (s *seenForks) add(forks []clusterstate.Fork) {
	for _, fork := range forks {
		if !slices.ContainsFunc(*s, func(seen seenFork) bool { return seen.Is(fork) }) {
			*s = append(*s, seenFork{Fork: fork, endedBy: notEnded})
		}
	}
}

// beginRound takes the history that the metadata have before the uploads of a round.
func (s *seenForks) beginRound(h *clusterstate.History, start int64) {
	s.add(h.Forks)
	for i, seen := range *s {
		if h.Keeps(seen.Fork) {
			(*s)[i].endedBy = notEnded // it may have been found again
		} else {
			(*s)[i].endedBy = min(seen.endedBy, start) // the clock may have gone back
		}
	}
}

// hasNewEnd reports whether a fork has ended since the last round began.
func (s seenForks) hasNewEnd(h *clusterstate.History) bool {
	return slices.ContainsFunc(s, func(seen seenFork) bool { return seen.endedBy == notEnded && !h.Keeps(seen.Fork) })
}

// nameIn adds the ended forks to a composed point, if it may lack their samples.
func (s *seenForks) nameIn(p *archive.Point) {
	h := &p.State.Cluster.History
	s.add(h.Forks)
	for _, seen := range *s {
		if !h.Keeps(seen.Fork) && p.Through() < seen.endedBy {
			h.Forks = append(h.Forks, seen.Fork)
		}
	}
}

// forgetStored forgets the forks whose samples a written point has.
func (s *seenForks) forgetStored(p *archive.Point) {
	*s = slices.DeleteFunc(*s, func(seen seenFork) bool { return !slices.ContainsFunc(p.State.Cluster.History.Forks, seen.Is) })
}
