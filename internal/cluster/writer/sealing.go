package writer

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/ledger"
)

// From the moment when a set's log has the seal, until the sealed set has an overlay,
// the set takes no samples. That takes a second for a set that was opened for a few old
// samples, and minutes for a large day (PROTOCOL 15).
const (
	// sealPatience bounds how long requests wait for a bucket that is being sealed. All
	// requests for the bucket share this time.
	sealPatience = 3 * time.Second
	// sealMemory is the time without such requests after which the next one may wait
	// again.
	sealMemory = 15 * time.Second
	// retrySeal is when the client may retry a request that stopped waiting.
	retrySeal = 5 * time.Second
	// upToDate is the largest age of a request's newest sample at which the sender
	// counts as up to date. Its next samples are fresh then.
	upToDate = 5 * time.Minute
)

// errSealing means that a set takes no samples because it is being sealed.
var errSealing = errors.New("being sealed, and takes no samples until that is done")

// sealWaits records since when requests wait for the seals of buckets.
type sealWaits struct {
	mu      sync.Mutex // guards what follows
	buckets map[quorate.BucketID]sealWait
}

type sealWait struct{ since, last time.Time }

// tooLong records that a request waits for the seal of a bucket, and reports whether
// requests have waited long enough.
func (w *sealWaits) tooLong(bucket quorate.BucketID, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, wait := range w.buckets {
		if now.Sub(wait.last) > sealMemory {
			delete(w.buckets, id)
		}
	}
	wait, known := w.buckets[bucket]
	if !known {
		wait.since = now
	}
	wait.last = now
	if w.buckets == nil {
		w.buckets = make(map[quorate.BucketID]sealWait)
	}
	w.buckets[bucket] = wait
	return now.Sub(wait.since) >= sealPatience
}

// isTiredOfSeal reports whether a part stops waiting for its set, which is being
// sealed. It tries at least twice, because the first attempt's map may not show yet
// that the seal is done. Exemplars alone do not wait.
func (q *request) isTiredOfSeal(b *bucketParts, p *part) bool {
	return q.rounds > 1 && (p.hasExemplarsAlone() || q.writer.seals.tooLong(b.bucket.ID, q.writer.now()))
}

func (p *part) hasExemplarsAlone() bool { return p.batch.Rows() == len(p.batch.ExemplarSeries) }

// giveUpSealing stops waiting for a seal with the rows of a part.
func (q *request) giveUpSealing(p *part) {
	if !p.hasExemplarsAlone() && q.comesAgain() {
		q.fail(&quorate.Error{Kind: quorate.Unavailable, Err: p.err, RetryAfter: retrySeal})
		return
	}
	for _, rows := range p.rows {
		for _, r := range rows {
			q.refuseTime(r, ledger.Sealing, fmt.Errorf("the bucket of %s is %w; `quorate import` waits for that", quorate.FormatTime(q.timestamp(r)), errSealing))
		}
	}
}

// comesAgain reports whether the sender should keep old rows that no set takes now, and
// send them again. If the sender is up to date, they are refused instead, because its
// fresh samples would have to wait too. A sender that lags behind, or imports, has
// nothing fresh to send before these rows.
func (q *request) comesAgain() bool { return q.in.Backfill || !q.upToDate }

// isUpToDate reports whether the request has a fresh sample. Most often the first one
// is fresh.
func (q *request) isUpToDate() bool {
	oldest := q.now - upToDate.Milliseconds()
	if q.in.Newest >= oldest { // in another part of it
		return true
	}
	for _, t := range q.in.Timestamps {
		if t >= oldest {
			return true
		}
	}
	for i := range q.in.Histograms {
		if q.in.Histograms[i].Timestamp >= oldest {
			return true
		}
	}
	return false
}
