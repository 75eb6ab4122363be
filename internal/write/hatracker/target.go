package hatracker

import (
	"cmp"
	"slices"
	"unique"

	"github.com/quorate/quorate/internal/write/haclaim"
)

// name is a value of the replica label.
type name = unique.Handle[string]

// server is one server of a pair.
type server struct {
	name name
	// newest is the time of its newest sample, which arrived when the node's clock showed heard.
	newest, heard int64
	// twins have sent a series that it has sent too. That proves that they are of one pair.
	twins []*server
}

// clock estimates what the server's clock shows when that of the node shows now.
func (s *server) clock(now int64) int64 { return s.newest + now - s.heard }

// target has the series that change their server together.
type target struct {
	// key, pair and scraped are Target, Pair and Scraped of its haclaim.Origin.
	key, pair uint64
	scraped   bool
	// turns are in order of time. The server of the last one is the owner.
	turns []turn
	// read has the times for which its series have all stored samples.
	read []span
	// last is the time of the owner's newest successful scrape, failed that of another one, and reported that of any.
	last, failed, reported int64
	// step is that of the newest series of these.
	step int64
	// heard is the node's clock at the last sample, and woke at the first one after a silence of all servers.
	heard, woke int64
	// begun is the time of the newest sample that has begun a series.
	begun int64
	// tried is the last hearing that has postponed a change, and postponed the node's clock at the first.
	tried     *hearing
	postponed int64
	// stranger stands for the server of the samples that were read from the storage.
	stranger server
	// series are all that the table has of the target, and ups those of the metric up.
	series, ups []*series
	// forgotten counts those that have left the table since. They are empty.
	forgotten int
}

// turn is the time in which the series of a target are stored from one server, if that sends them.
type turn struct {
	server *server
	// from is its first sample time, and until the last one of the turn before. Between them, nothing is stored.
	from, until int64
	// began is a time of the node's clock. first means that the turn began with the first sample that this judge stored.
	began int64
	first bool
}

// maxTurns limits the turns that a target remembers for late samples.
const maxTurns = 32

func (t *target) owner() *server {
	if len(t.turns) == 0 {
		return nil
	}
	return t.turns[len(t.turns)-1].server
}

// hear records a sample, whatever its fate.
func (t *target) hear(s *series, me *sender, x *haclaim.Sample, h *hearing) {
	if t.heard != 0 && h.now-t.heard > h.timing.patience(s.stepOf(me)) {
		t.woke = h.now
	}
	t.heard = h.now
	if s.up && x.Value > 0 && me.server == t.owner() { // by its clock, the turn before may still have reports of that time
		t.last = max(t.last, x.Time)
	}
}

// fails reports whether the owner's last scrape has failed.
func (t *target) fails() bool { return t.failed > t.last }

// serverAfter returns the server of the first turn that begins after a time. There must be one.
func (t *target) serverAfter(at int64) *server {
	return t.turns[slices.IndexFunc(t.turns, func(next turn) bool { return next.from > at })].server
}

// begin begins a turn.
func (t *target) begin(next turn) {
	for _, s := range t.series {
		s.lead = 0
	}
	if n := len(t.turns); n > 0 {
		next.until = max(next.until, t.turns[n-1].from-1)
		next.from = max(next.from, next.until+1)
	}
	t.turns = append(t.turns[max(len(t.turns)+1-maxTurns, 0):], next)
}

// note records a sample that is stored as the last one of a series.
func (t *target) note(s *series, by *server, x *haclaim.Sample, now int64) {
	if len(t.turns) == 0 {
		first := turn{server: by, from: never, until: never, began: now, first: true}
		if tail := s.tail(); s.resumed && tail.step != 0 && s.hasChangedServer() {
			first.from, first.until = tail.first.T, tail.first.T-tail.step/2
		}
		t.begin(first)
	}
	if t.owner() != by {
		return
	}
	t.reported, t.step = max(t.reported, x.Time), cmp.Or(s.step, t.step)
	switch {
	case s.up && (x.Stale || x.Value == 0):
		t.failed = max(t.failed, x.Time)
	case s.up, len(t.ups) == 0 && !x.Stale: // rules go on writing other series of a target that is down
		t.last = max(t.last, x.Time)
	}
}

// mayBeCopy reports whether the owner is likely to send what another server has scraped. Without
// labels that name a pair, they may be of two pairs.
func (t *target) mayBeCopy(of *server) bool {
	return t.scraped && (t.pair != 0 || slices.Contains(t.owner().twins, of))
}

// isRelabelled reports whether the owner scrapes the target under labels that a server does not have, as in the
// rollout of a configuration. The server's series are then copies, although their labels differ. last is the
// time of the owner's newest scrape.
func (t *target) isRelabelled(owner, other *server, clock int64, timing timing) (last int64, _ bool) {
	if !slices.Contains(owner.twins, other) {
		return never, false
	}
	for _, up := range t.ups {
		tail := up.tail()
		if tail == nil || tail.by != owner || tail.marked || clock-tail.last.T > timing.horizon(up.step) {
			continue
		}
		if theirs := up.senderOf(other); theirs == nil || theirs.ended || clock-theirs.last > timing.patience(up.step) {
			return tail.last.T, true
		}
	}
	return never, false
}
