package hatracker

import (
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
)

// A request does not show whether its series are deduplicated well, since the other server may send
// to another node. The storage does. So each node watches some series for a scrape interval, and
// then audits them in the background (audit.go). Audited series make room for others.

const (
	// maxWatched limits the series of one watchlist, and maxWatchedInAll those of a node.
	maxWatched, maxWatchedInAll = 1024, 1 << 17
	// minSwitches is how often a series must change between the requests of two replicas to count as
	// sent by both.
	minSwitches = 4
)

// watchKey identifies a watchlist: that of a group's dropped series or, without a group, that of
// a tenant's stored series.
type watchKey struct {
	tenant quorate.TenantID
	group  string
}

func (k watchKey) dropped() bool { return k.group != "" }

// watchlist has the watched series. Times of type Duration are readings of Elections.clock.
type watchlist struct {
	mu     sync.Mutex // guards what follows
	series map[uint64]watched
	// nextAudit is when the next audit may be queued.
	nextAudit time.Duration
}

// watched is a series in a watchlist.
type watched struct {
	// first and last are the times (ms) of its samples since it is watched.
	first, last int64
	// since is when the first one arrived.
	since, expires time.Duration
	// host is the replica in whose request it last arrived without HA labels. switches counts the changes.
	host     string
	switches int
	// warning is the result of its last audit.
	warning string
}

// watch passes the examples of a request, whose verdicts are set, to the watchlists.
func (e *Elections) watch(r *haclaim.Request) {
	for rest := r.Examples; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Claim == rest[0].Claim {
			n++
		}
		if s, ok := e.subjectOf(r, rest[0].Claim); ok {
			e.watchAll(r, &s, rest[:n])
		}
		rest = rest[n:]
	}
}

// subject is what the examples of one claim, or those without a claim, have in common.
type subject struct {
	watchKey
	// onlyUp leaves other metrics out. They differ even between sound servers, as alerts do.
	onlyUp bool
	// replica has sent the examples. If they are dropped, fate is that of their claim, and from and
	// to are the sample times (ms) between which only the elected replica is stored.
	replica  string
	fate     func(int64) haclaim.Fate
	from, to int64
	// host is the only replica in a request that also has series without a claim. relayed means that
	// these may be another sender's.
	host    string
	relayed bool
}

// subjectOf returns the subject for the claim at a position, and whether its examples are watched.
func (e *Elections) subjectOf(r *haclaim.Request, position int) (subject, bool) {
	s := subject{watchKey: watchKey{tenant: r.Tenant}}
	if position == haclaim.Unclaimed {
		if len(r.Claims) == 1 && r.Claims[0].Verdict.Err == nil {
			if election := e.meta.Map().Election(r.Tenant, r.Claims[0].Cluster); election != nil {
				now := e.clock(e.now())
				s.host, s.relayed = r.Claims[0].Replica, e.sightOf(election, now).relay.known(now)
			}
		}
		return s, true
	}
	c := &r.Claims[position]
	if s.replica = c.Replica; c.Verdict.Stored != nil {
		s.onlyUp = true
		return s, c.Up
	}
	election := e.meta.Map().Election(r.Tenant, c.Cluster)
	if election == nil || c.Verdict.Err != nil || c.Verdict.Fate == nil {
		return s, false
	}
	span := e.sightOf(election, e.clock(e.now())).stored()
	s.group, s.fate, s.from, s.to = c.Cluster, c.Verdict.Fate, max(span.Start, election.Current().From), span.Last()
	s.onlyUp = c.Up || e.homes.has(senderOf(r, c))
	return s, true
}

// covers reports whether an example is worth watching.
func (s *subject) covers(x haclaim.Example) bool {
	if s.dropped() {
		return (x.Up || !s.onlyUp) && s.fate(x.Time) == haclaim.Drop
	}
	return x.Up || !s.onlyUp && (x.HasCluster || x.HasReplica || s.host != "")
}

// watchAll notes the examples of a subject, and repeats the warnings about them. It queues an
// audit of those that are due.
func (e *Elections) watchAll(r *haclaim.Request, s *subject, examples []haclaim.Example) {
	l, now, t, capacity := e.watchlistOf(s.watchKey), e.clock(e.now()), timingOf(r), e.watchCapacity()
	l.mu.Lock()
	defer l.mu.Unlock()
	var due []suspect
	for _, x := range examples {
		if !s.covers(x) {
			continue
		}
		w, known := l.series[x.Key]
		if !known && (len(l.series) >= capacity || !x.Up && len(l.series) >= capacity/2) {
			continue
		}
		// After a failover or an outage, the elected replica needs a new interval to scrape the series.
		// The other bound limits what an audit reads.
		if !known || w.first < s.from || x.Time-w.first > t.memory().Milliseconds() {
			w.first, w.since, w.switches = x.Time, now, 0
		}
		w.note(s, x.Time, now+t.memory())
		l.series[x.Key] = w
		if w.warning != "" && r.Warning == "" {
			r.Warning = w.warning
			e.tellOperator(r.Tenant, w.warning, s.dropped())
		}
		if now >= l.nextAudit && len(due) < s.maxSuspects() && w.due(s, t, now) {
			due = append(due, suspect{Example: x, first: w.first, fromBoth: w.switches >= minSwitches, labels: r.Labels.Stored(x.Series)})
		}
	}
	if len(due) == 0 {
		return
	}
	l.nextAudit = now + t.auditEvery()
	select {
	case e.audits <- &audit{subject: *s, list: l, options: r.Options, timing: t, suspects: due}:
	default: // the series stay due
	}
}

// note notes a sample of the series.
func (w *watched) note(s *subject, t int64, expires time.Duration) {
	if s.host != "" {
		// A relay puts a third sender's series beside either replica, but each sample only once.
		if w.host != "" && w.host != s.host && (!s.relayed || t == w.last) {
			w.switches++
		}
		w.host = s.host
	}
	w.last, w.expires = t, expires
}

// due reports whether the other server must have scraped the series since it is watched. That
// takes two samples, so it also holds for jobs with a long interval.
func (w *watched) due(s *subject, t timing, now time.Duration) bool {
	// In a backlog, sample times pass quickly, and the copy of a dropped sample may still be on its way.
	copyArrived := !s.dropped() || s.to >= w.first+t.interval().Milliseconds() && now-w.since >= t.lead()
	return copyArrived && w.last-w.first >= t.gap().Milliseconds()
}

// record takes the result of a series' audit. Only a series with a warning stays watched.
func (l *watchlist) record(s *suspect) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w, known := l.series[s.Key]
	if !known || s.warning == "" {
		delete(l.series, s.Key)
		return
	}
	w.first, w.switches, w.warning = s.Time, 0, s.warning
	l.series[s.Key] = w
}

func (e *Elections) watchlistOf(key watchKey) *watchlist {
	l, known := e.watchlists.Load(key)
	if !known {
		if l, known = e.watchlists.LoadOrStore(key, &watchlist{series: make(map[uint64]watched)}); !known {
			e.watchlistCount.Add(1)
		}
	}
	return l.(*watchlist)
}

// watchCapacity returns the number of series at which a watchlist is full.
func (e *Elections) watchCapacity() int {
	return min(maxWatched, max(2, maxWatchedInAll/max(1, int(e.watchlistCount.Load()))))
}

// expireWatched forgets the series that no longer arrive, and empty watchlists.
func (e *Elections) expireWatched() {
	now := e.clock(e.now())
	for key, value := range e.watchlists.Range {
		l := value.(*watchlist)
		l.mu.Lock()
		maps.DeleteFunc(l.series, func(_ uint64, w watched) bool { return now > w.expires })
		if len(l.series) == 0 {
			e.watchlists.Delete(key)
			e.watchlistCount.Add(-1)
		}
		l.mu.Unlock()
	}
}
