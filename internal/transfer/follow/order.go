package follow

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/metasvc"
)

const (
	// patience is how long later buckets wait for a set that fails. It outlasts a restart, an
	// election and a broken link.
	patience = 20 * time.Second
	// askEvery is the least time between two questions for the end of a log. One answer serves all
	// readers that wait.
	askEvery = 100 * time.Millisecond
)

// progress is what later buckets need to know of a set whose reading has begun. They wait for it, so
// that the samples of a series come in order of time if they were written so. It outlasts a reader
// that ends because its set is sealed. It is guarded by run.mu.
type progress struct {
	set    quorate.ReplicaSetID
	times  quorate.TimeRange // of the tenant's samples in the set
	sealed bool
	// current means that the set was read up to the present once.
	current bool
	// unreadable means that its reads have failed for longer than patience.
	unreadable bool

	// end is the log's last index as of the time asked. Somebody needs it as of the time wanted.
	end           uint64
	asked, wanted time.Time
	// asking means that askForEnd runs, and silent that it has failed for longer than patience.
	asking, silent bool

	changed chan struct{} // is closed by wake; nil if nobody waits
}

// wake makes the readers that wait for the set look again.
func (p *progress) wake() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// precedes reports whether a set's times come right before those of another. Still earlier sets
// hold the other back only through this one, so an import of history does not delay current samples.
func (p *progress) precedes(other *progress) bool {
	return p.times.Start < other.times.Start && p.times.End >= other.times.Start
}

// timesOf returns the part of a bucket in which a tenant is placed under the bucket's policy. It is
// the whole bucket if there is no such part.
func timesOf(tenant *metasvc.Tenant, bucket *metasvc.Bucket) quorate.TimeRange {
	times, until := quorate.TimeRange{Start: math.MaxInt64, End: math.MinInt64}, bucket.Range.End
	for _, p := range slices.Backward(tenant.Placements) {
		from := max(p.From, bucket.Range.Start)
		if p.Policy == bucket.Policy && from < until {
			times.Start, times.End = from, max(times.End, until)
		}
		until = min(until, p.From)
	}
	if times.Start > times.End {
		return bucket.Range
	}
	return times
}

// update takes what a map says of the sets that have begun, and forgets those that need no more
// reading. The caller holds mu.
func (r *run) update(tenant *metasvc.Tenant, m *metasvc.Map) {
	for id, p := range r.begun {
		_, unread := r.position.index(id)
		switch set := m.Set(id); {
		case !unread, set == nil && r.readers[id] == nil:
			delete(r.begun, id)
		case set != nil && m.BucketOf(set) != nil:
			p.times, p.sealed = timesOf(tenant, m.BucketOf(set)), set.State == metasvc.ReplicaSetSealed
		}
		p.wake()
	}
}

// start starts those readers whose samples come next. The sets of a bucket begin once those of all
// earlier ones have been read up to the present. The caller holds mu.
func (r *run) start(ctx context.Context, due []*reader) {
	behind := int64(math.MaxInt64)
	for _, p := range r.begun {
		if !p.current && !p.unreadable {
			behind = min(behind, p.times.Start)
		}
	}
	slices.SortStableFunc(due, func(a, b *reader) int { return cmp.Compare(a.progress.times.Start, b.progress.times.Start) })
	for _, next := range due {
		switch begun := r.begun[next.set.ID]; {
		case begun != nil: // later buckets may wait for it, so it goes on at once
			next.progress, begun.unreadable = begun, false
		case next.progress.times.Start > behind:
			continue
		default:
			behind = next.progress.times.Start
			r.begun[next.set.ID] = next.progress
		}
		r.readers[next.set.ID] = next
		r.background.Go(func() { r.finish(next, next.read(ctx)) })
	}
}

// setUnreadable notes whether later buckets have stopped waiting for a set.
func (r *run) setUnreadable(p *progress, unreadable bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.unreadable != unreadable {
		p.unreadable = unreadable
		r.tell() // plan wakes and starts the others
	}
}

// awaitTurn is called by a reader that has just read rows. It waits until the subscriber has what
// was written to the bucket before by now. Both buckets have readers when the later one's time
// begins, and a slow subscriber would otherwise get its samples while the earlier one has a backlog.
func (r *run) awaitTurn(ctx context.Context, of *progress) error {
	read := time.Now()
	for _, earlier := range r.askPredecessors(ctx, of, read) {
		end := uint64(replicas.LogEnd) // until it is known
		for changed := r.holdsBack(earlier, of, read, &end); changed != nil; changed = r.holdsBack(earlier, of, read, &end) {
			if err := waiting.On(ctx, changed); err != nil {
				return err
			}
		}
	}
	return nil
}

// askPredecessors returns the sets that precede one, and asks where their logs end as of a time.
func (r *run) askPredecessors(ctx context.Context, of *progress, read time.Time) (earlier []*progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.begun {
		if !p.precedes(of) {
			continue
		}
		earlier = append(earlier, p)
		if read.After(p.wanted) {
			p.wanted = read
		}
		if !p.asking && !p.sealed {
			p.asking = true
			r.background.Go(func() { r.askForEnd(ctx, p) })
		}
	}
	return earlier
}

// holdsBack returns nil if a reader need not wait for an earlier set any more, and else a channel
// that is closed when that may have changed. It lowers end to the index that the set must reach, so
// that later writes to the set do not prolong the wait.
func (r *run) holdsBack(earlier, of *progress, read time.Time, end *uint64) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !earlier.asked.Before(read) {
		*end = min(*end, earlier.end)
	}
	index, unread := r.position.index(earlier.set)
	done := !unread || index >= *end || r.begun[earlier.set] != earlier
	failed := earlier.unreadable || earlier.silent && !earlier.sealed
	if done || failed || !earlier.precedes(of) {
		return nil
	}
	if earlier.changed == nil {
		earlier.changed = make(chan struct{})
	}
	return earlier.changed
}

// askForEnd asks for the end of a set's log, for as long as somebody needs a newer answer.
func (r *run) askForEnd(ctx context.Context, p *progress) {
	for answered := time.Now(); r.goesOnAsking(p); {
		asked := time.Now()
		attempt, cancel := context.WithTimeout(ctx, patience/4)
		end, err := r.config.Source.ReadLog(attempt, r.config.Tenant, p.set, replicas.LogEnd)
		cancel()
		r.mu.Lock()
		if err == nil {
			p.end, p.asked, answered = end.Next, asked, time.Now()
		}
		p.silent = time.Since(answered) >= patience
		p.wake()
		r.mu.Unlock()
		if waiting.For(ctx, askEvery) != nil {
			return
		}
	}
}

// goesOnAsking reports whether the end of a log is still needed, and notes that.
func (r *run) goesOnAsking(p *progress) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.asking = p.wanted.After(p.asked) && !p.sealed && r.begun[p.set] == p
	return p.asking
}
