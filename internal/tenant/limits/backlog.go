package limits

import "time"

const (
	// minBacklogAge is the age of a request's newest sample from which the request is part of a backlog. It is
	// well above Prometheus' timeout of a scrape and its deadline of a batch.
	minBacklogAge = 30 * time.Second
	// backlogPeriod is how long a backlog lasts after its last old request, since it ends with fresh samples that
	// are over the rate too. It is also the period by which its progress is judged.
	backlogPeriod = 5 * time.Minute
	// maxStalls is after how many periods without progress a tenant counts as simply over its rate.
	maxStalls = 2
)

// backlog says whether a tenant's requests over a rate should be retried. A backlog exceeds a rate that its samples
// would have kept on time, and Prometheus drops samples after a 429. But a sender that is always over the rate
// would only fall further behind by retries, until its alerts see no samples.
type backlog struct {
	// until is when it ends, unless another old request comes.
	until time.Time
	// began is the start of the current period. age is the highest in it, and ageBefore that of the one before.
	began          time.Time
	age, ageBefore time.Duration
	// limited means that a rate has rejected a request in this period.
	limited bool
	stalls  int
}

// note takes the age of an old request.
func (b *backlog) note(now time.Time, age time.Duration) {
	switch over := now.Sub(b.began) >= backlogPeriod; {
	case now.After(b.until), over && !b.limited:
		*b = backlog{began: now}
	case over && b.ageBefore != 0 && b.age >= b.ageBefore:
		*b = backlog{began: now, ageBefore: b.age, stalls: b.stalls + 1}
	case over:
		*b = backlog{began: now, ageBefore: b.age}
	}
	b.until, b.age = now.Add(backlogPeriod), max(b.age, age)
}

func (b *backlog) wantsRetries(now time.Time) bool {
	return now.Before(b.until) && b.stalls < maxStalls
}

// NoteAge takes the age of a request's newest sample, before Take. While a tenant catches up, its requests over
// a rate fail as Unavailable.
func (r *Rates) NoteAge(tenant string, age time.Duration) {
	if age < minBacklogAge {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	b, now := r.bucketsLocked(tenant), r.now()
	before := b.backlog.wantsRetries(now)
	if b.backlog.note(now, age); b.backlog.wantsRetries(now) != before {
		b.last = refusal{} // Early must not repeat the other status
	}
}
