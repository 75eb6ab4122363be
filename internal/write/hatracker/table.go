package hatracker

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/write/haclaim"
)

// question asks a table about the series of a request that one set's leader judges.
type question struct {
	tenant quorate.TenantID
	timing timing
	// imported means that the samples only fill gaps. rejected means that the series are to be forgotten.
	imported, rejected bool
	// byTarget means that the hashes are those of haclaim.TargetFormat.
	byTarget     bool
	clusterLabel string
	claims       []claim
}

// claim has one server's samples of a series, in the order of their times.
type claim struct {
	hash uint64
	// labels are canonical. Without them, the samples stay undecided if the judge lacks the series or must read the storage.
	labels  []byte
	replica name
	// preferred means that the server is the elected one.
	preferred bool
	samples   []haclaim.Sample

	// The answer has the fates of the samples, and these. standby is as in haclaim.Series.
	standby bool
	// rescued are held samples that the asker is to store. Only a judge from before haclaim.TargetFormat has any.
	rescued []haclaim.Sample
	// silence is set if samples of a server are stored that is not preferred. The elected one is replaced if it is silent for so long.
	silence int64
}

// table has the series that this node judges. It is safe for concurrent use.
type table struct {
	querier func(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error)
	// maxBytes bounds bytes, unless it is 0. Beyond it, no more samples are held.
	maxBytes int64
	bytes    atomic.Int64

	mu       sync.Mutex
	accounts map[accountKey]*account
}

// accountOf returns the account that judges a question in a term, and whether it must not grow.
// If the table is full, that holds for the accounts with more than an equal part.
func (t *table) accountOf(q *question, term uint64) (_ *account, full bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := accountKey{q.tenant, term, q.byTarget}
	a := t.accounts[key]
	if a == nil {
		a = newAccount(key, q.claims[0].hash, &t.bytes)
		t.accounts[key] = a
	}
	a.users++
	return a, t.maxBytes > 0 && t.bytes.Load() >= t.maxBytes && a.bytes.Load() >= t.maxBytes/int64(len(t.accounts))
}

// leave ends a use of an account. It removes the account if it is to be discarded, or is empty.
func (t *table) leave(a *account, discard bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a.users--
	if a.users == 0 && (discard || a.bytes.Load() == 0) {
		delete(t.accounts, a.accountKey)
		t.bytes.Add(-a.bytes.Load())
	}
}

// all returns the accounts. The caller leaves each.
func (t *table) all() (accounts []*account) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, a := range t.accounts {
		a.users++
		accounts = append(accounts, a)
	}
	return accounts
}

// answer judges the samples of a question. Those stay undecided that need labels.
func (t *table) answer(ctx context.Context, q *question, h *hearing) error {
	unread := h.account.judgeAll(q, h)
	if len(unread) == 0 {
		return nil
	}
	if err := t.read(ctx, q, unread, h); err != nil {
		return err
	}
	h.account.judgeAll(q, h)
	return nil
}

// read takes in the stored samples of the targets of some claims. Many requests have the same targets, so one reads at a time.
func (t *table) read(ctx context.Context, q *question, claims []*claim, h *hearing) error {
	a := h.account
	select {
	case a.reading <- struct{}{}:
		defer func() { <-a.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var querier storage.Querier
	open := span{from: forever}
	for len(claims) > 0 && ctx.Err() == nil {
		c := claims[0]
		target, within := a.toRead(q, c, h)
		if target == nil {
			claims = claims[1:]
			continue
		}
		if within.from < open.from {
			var err error
			open = span{min(open.from, within.from-h.timing.reach(0)), h.now + longestStep}
			if querier, err = t.querier(ctx, q.tenant, open.from, open.to); err != nil {
				return err
			}
			defer querier.Close() //nolint:errcheck // only read from
		}
		hints := &storage.SelectHints{Start: within.from, End: min(within.to, open.to)}
		if err := a.load(q, target, within, querier.Select(ctx, false, hints, haclaim.TargetMatchers(c.labels, q.clusterLabel)...), h); err != nil {
			return err
		}
	}
	return ctx.Err()
}
