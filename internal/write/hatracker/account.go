package hatracker

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/internal/write/overlap"
)

// accountKey names the series of a tenant that this node judges in one leadership.
type accountKey struct {
	tenant   quorate.TenantID
	term     uint64
	byTarget bool
}

// account has those series.
type account struct {
	accountKey

	// anyHash is the hash of one of them. users is guarded by the table.
	anyHash uint64
	users   int
	// bytes is its memory, which counts in total too.
	bytes atomic.Int64
	total *atomic.Int64

	// reading is full while the storage is read for it.
	reading chan struct{}

	mu      sync.Mutex
	timing  timing
	series  map[uint64]*series
	targets map[uint64]*target
	servers map[serverKey]*server
	// unstored counts the series without a stored sample.
	unstored int
	// waiting has the targets of the series with labels. It is true for those that have changed since they were swept.
	waiting map[*target]bool
	touched bool
	// unwritten are released samples that the judge has yet to store.
	unwritten []release
}

type serverKey struct {
	pair    uint64
	replica name
}

const targetBytes, serverBytes = 320, 192

func newAccount(key accountKey, anyHash uint64, total *atomic.Int64) *account {
	return &account{
		accountKey: key, anyHash: anyHash, total: total, reading: make(chan struct{}, 1), series: make(map[uint64]*series), targets: make(map[uint64]*target),
		servers: make(map[serverKey]*server), waiting: make(map[*target]bool),
	}
}

func (a *account) charge(n int64) {
	if n != 0 {
		a.bytes.Add(n)
		a.total.Add(n)
	}
}

// mayHoldNew reports whether a series may be held that no limit has admitted yet.
func (a *account) mayHoldNew() bool {
	const always = 1000
	return 2*a.unstored <= len(a.series)+always
}

// touch notes that the held samples of a target may be due.
func (a *account) touch(t *target) {
	if _, waits := a.waiting[t]; waits {
		a.waiting[t], a.touched = true, true
	}
}

// judgeAll judges the undecided claims whose targets have been read. It returns those of the others that have labels.
func (a *account) judgeAll(q *question, h *hearing) (unread []*claim) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.timing, h.mayChange, h.previous = q.timing, false, nil
	for i := range q.claims {
		c := &q.claims[i]
		s := a.find(c.hash, h.previous)
		switch {
		case s != nil && q.rejected && !s.admitted:
			a.forget(s)
		case len(c.samples) == 0:
			c.standby = s != nil && s.isOwnedByAnother(c.replica)
		case c.samples[0].Fate != haclaim.Undecided, s == nil && c.labels == nil:
		default:
			if !a.judge(q, s, c, h) && c.labels != nil {
				unread = append(unread, c)
			}
		}
	}
	if h.overdue {
		a.changeServers(q, h)
	}
	return unread
}

// changeServers lets the targets of a question change their servers, and releases what its series hold.
func (a *account) changeServers(q *question, h *hearing) {
	h.mayChange, h.overdue = true, false
	for range 2 { // a series may be released by the change of a later one
		for i := range q.claims {
			c := &q.claims[i]
			s := a.series[c.hash]
			if s == nil || len(c.samples) == 0 {
				continue
			}
			if me := s.senderNamed(c.replica); me != nil {
				a.update(s, func() {
					s.settle(me, h.clockAt(me.last), h)
					s.answer(c, me, h)
				})
			}
		}
	}
}

// find returns a series, or nil. Servers repeat their series in one order, so it first tries the one that
// has followed the previous series before. That reads memory in order, where the map waits for it twice.
func (a *account) find(hash uint64, previous *sender) *series {
	if previous == nil {
		return a.series[hash]
	}
	if s := previous.next; s == nil || s.hash != hash || s.forgotten {
		previous.next = a.series[hash]
	}
	return previous.next
}

// targetOf returns the target of an origin.
func (a *account) targetOf(origin haclaim.Origin) *target {
	t := a.targets[origin.Target]
	if t == nil {
		t = &target{key: origin.Target, pair: origin.Pair, scraped: origin.Scraped, last: never, reported: never, begun: never, woke: never, failed: never}
		a.targets[origin.Target] = t
		a.charge(targetBytes)
	}
	return t
}

// add adds a series without samples.
func (a *account) add(hash uint64, origin haclaim.Origin) *series {
	t := a.targetOf(origin)
	s := &series{hash: hash, target: t, up: string(origin.Metric) == "up"}
	s.report = s.up || bytes.HasPrefix(origin.Metric, []byte("scrape_"))
	s.runs = s.oneRun[:0]
	s.trend = trend{fell: never, named: overlap.IsCounterName(origin.Metric)}
	a.series[hash], t.series = s, append(t.series, s)
	if s.up {
		t.ups = append(t.ups, s)
	}
	a.unstored++
	a.charge(s.bytes())
	return s
}

// update accounts for a change of a series.
func (a *account) update(s *series, change func()) {
	before, wasUnstored := s.bytes(), len(s.runs) == 0
	change()
	a.charge(s.bytes() - before)
	if wasUnstored && len(s.runs) > 0 {
		a.unstored--
	}
}

// judge sets the fates of a claim's samples, unless the storage must be read first. s is nil for a new series.
func (a *account) judge(q *question, s *series, c *claim, h *hearing) (done bool) {
	if s == nil {
		s = a.add(c.hash, haclaim.OriginOf(c.labels, q.clusterLabel))
		s.expires = h.now + h.timing.reach(0)
	}
	me := s.senderNamed(c.replica)
	if me == nil && c.labels == nil && !h.imported { // its first samples may have to be stored by the sweep
		return false
	}
	if !s.target.hasRead(c.around(h.timing.patience(0))) {
		return false
	}
	s.trend.named = s.trend.named || c.samples[0].Histogram != nil
	a.update(s, func() {
		if h.imported {
			a.judgeImport(s, c, h)
			return
		}
		if me == nil {
			me = s.addSender(a.serverOf(s.target, c.replica, h.now), c.samples[0].Time, h.now)
		}
		s.judge(c, me, h)
		h.previous = me
	})
	s.expires = h.now + s.lifetime(h.timing)
	return true
}

// lifetime returns for how long the series is remembered without samples. After its first one, it may be of a slow job.
func (s *series) lifetime(t timing) int64 {
	if s.step == 0 && len(s.senders) > 0 && len(s.runs) > 0 && !s.tail().marked {
		return longestStep
	}
	return t.reach(s.step)
}

// judgeImport lets the samples of a claim fill gaps. No live server waits for their sender.
func (a *account) judgeImport(s *series, c *claim, h *hearing) {
	me := sender{server: a.serverOf(s.target, c.replica, h.now)}
	if len(c.samples) > 1 {
		me.step = c.samples[1].Time - c.samples[0].Time
		s.step = max(s.step, me.step)
	}
	for i := range c.samples {
		c.samples[i].Fate = s.fill(&me, &c.samples[i], h)
	}
	s.admitted, s.granted = s.granted, true
}

func (s *series) isOwnedByAnother(replica name) bool {
	tail := s.tail()
	return tail != nil && tail.by != nil && tail.by.name != replica
}

func (a *account) serverOf(t *target, replica name, now int64) *server {
	key := serverKey{t.pair, replica}
	if a.servers[key] == nil {
		a.servers[key] = &server{name: replica, newest: never, heard: now}
		a.charge(serverBytes)
	}
	return a.servers[key]
}

// keepLabels lets the sweep store the held samples of a series, if they are its first or its last.
func (a *account) keepLabels(s *series, labels []byte) {
	if labels == nil && s.labels == nil {
		return
	}
	samples, marker := s.holds()
	tail := s.tail()
	switch {
	case !samples, !marker && tail != nil && tail.by != nil && !tail.marked:
		s.labels = nil
	case s.labels == nil:
		s.labels = bytes.Clone(labels)
		if _, waits := a.waiting[s.target]; !waits {
			a.waiting[s.target] = false
		}
	}
}

// forget removes a series, and its target with the last one.
func (a *account) forget(s *series) {
	t := s.target
	delete(a.series, s.hash)
	a.charge(-s.bytes())
	if len(s.runs) == 0 {
		a.unstored--
	}
	*s = series{forgotten: true}
	if t.forgotten++; 8*t.forgotten < len(t.series) { // so that a large target is seldom copied
		return
	}
	isForgotten := func(s *series) bool { return s.forgotten }
	t.series, t.ups, t.forgotten = slices.DeleteFunc(t.series, isForgotten), slices.DeleteFunc(t.ups, isForgotten), 0
	if len(t.series) == 0 {
		delete(a.targets, t.key)
		delete(a.waiting, t)
		a.charge(-targetBytes)
	}
}

// expire forgets the series and servers that have sent nothing for long. now is the node's clock.
func (a *account) expire(now int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	used := make(map[*server]bool)
	for _, s := range a.series {
		if s.expires <= now {
			s.target.unread(s.last())
			a.forget(s)
			continue
		}
		a.update(s, func() { s.forgetPast(now - a.timing.reach(s.step)) })
		for i := range s.senders {
			used[s.senders[i].server] = true
		}
		for i := range s.runs {
			used[s.runs[i].by] = true
		}
	}
	servers := len(a.servers)
	maps.DeleteFunc(a.servers, func(_ serverKey, s *server) bool { return !used[s] })
	a.charge(int64(len(a.servers)-servers) * serverBytes)
}
