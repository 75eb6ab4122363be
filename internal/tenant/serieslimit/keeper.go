package serieslimit

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// Keeper admits the new series of the sets that this node leads. It is safe for concurrent
// use.
type Keeper struct {
	// Limits returns a tenant's limits.
	Limits func(ctx context.Context, tenant quorate.TenantID) (Limits, error)
	// Borrow asks the leader of the metadata for a larger share of a set.
	Borrow func(ctx context.Context, loan Loan) (Share, error)
	// CutOff reports whether the node has lost its map lease, so that it cannot borrow. Nil means
	// never.
	CutOff func() bool
	// Now is the clock.
	Now func() time.Time
	// Memory keeps the series of all tenants within the memory of the nodes. It may be nil.
	Memory *Memory

	metrics metrics

	mu       sync.Mutex
	accounts map[accountKey]*account
	// sweepAt is the number of accounts at which unused ones are forgotten next.
	sweepAt int
}

// Loan is a request for a larger share.
type Loan struct {
	Set quorate.ReplicaSetID
	// Term is the set's term in which the sender leads it.
	Term   uint64
	Tenant quorate.TenantID
	// Active is the number of the set's active series, and Wanted how many it wants to add.
	Active, Wanted int
}

type accountKey struct {
	set    quorate.ReplicaSetID
	tenant quorate.TenantID
	// term is the set's term. Shares end with it, since another replica may have led.
	term uint64
}

const (
	// fewAccounts is the number of accounts from which on unused ones are forgotten.
	// Forgetting one only costs a count and a loan.
	fewAccounts = 4096
	// unusedFor is how long an account must be unused for that.
	unusedFor = time.Minute
)

// Admission is the answer to a batch.
type Admission struct {
	// Excess has the positions of the definitions that are over the limit. If there are
	// any, the batch must not be proposed.
	Excess []int
	Limit  int
	// PerMetric means that Limit is that of series with the same metric name.
	PerMetric bool
	// NoMemory says which node has no memory for Excess. It is empty if they are over Limit.
	NoMemory string
	// MemoryComes means that sets are being sealed, and that this will make room.
	MemoryComes bool
	done        func()
	counted     func(written bool)
	release     func() // the memory
}

// Done must be called when an admitted batch is applied or has failed.
func (a Admission) Done(applied bool) {
	if a.done != nil {
		a.done()
	}
	if a.release != nil {
		a.release()
	}
	if a.counted != nil {
		a.counted(applied)
	}
}

// ErrUnshared is returned by Keeper.Borrow for a set that does not share the limit, because
// it is of another time.
var ErrUnshared = errors.New("the set does not share the tenant's limit")

// Admit is called by the leader of a set before it proposes a batch. An error is of kind
// Unavailable and passes.
func (k *Keeper) Admit(ctx context.Context, set quorate.ReplicaSetID, term uint64, shard Shard, batch []byte) (Admission, error) {
	tenant, definitions, rows, err := wire.Definitions(batch)
	if err != nil || len(definitions) == 0 {
		return Admission{}, nil //nolint:nilerr // Apply judges the batch
	}
	var fits Admission
	if k.Memory != nil {
		if fits, err = k.Memory.admit(ctx, set, shard, tenant, definitions); err != nil || fits.Excess != nil {
			return fits, err
		}
	}
	if !rows {
		return fits, nil // it only registers series that the tenant has
	}
	admission, err := k.admitToTenant(ctx, accountKey{set, tenant, term}, shard, definitions)
	if err != nil || admission.Excess != nil {
		fits.Done(false)
		return admission, err
	}
	admission.release = fits.release
	return admission, nil
}

// admitToTenant admits new series as far as the limits of their tenant allow.
func (k *Keeper) admitToTenant(ctx context.Context, key accountKey, shard Shard, definitions [][]byte) (admission Admission, err error) {
	tenant := key.tenant
	limits, err := k.Limits(ctx, tenant)
	if err != nil {
		return Admission{}, quorate.Errorf(quorate.Unavailable, "the limit of active series is not known: %w", err)
	}
	if limits.Series == 0 && limits.PerMetric == 0 {
		return Admission{}, nil
	}
	unknown := distinct(definitions, shard.Unknown(tenant, definitions))
	var counted func(bool)
	if limits.PerMetric > 0 && len(unknown) > 0 {
		var excess []int
		excess, counted, err = k.metrics.admit(key, shard, limits.perMetric(), definitions, unknown, k.Now())
		switch {
		case excess != nil:
			return Admission{Excess: withRepeats(definitions, excess), Limit: limits.PerMetric, PerMetric: true}, nil
		case err != nil:
			return Admission{}, quorate.Errorf(quorate.Unavailable, "the limit of series per metric cannot be checked: %w", err)
		}
	}
	if limits.Series > 0 {
		admission, err = k.admitAll(ctx, key, shard, limits, definitions, unknown)
	}
	if counted != nil && (err != nil || admission.Excess != nil) {
		counted(false)
		counted = nil
	}
	admission.counted = counted
	return admission, err
}

// admitAll admits new series as far as the tenant's limit of all series allows.
func (k *Keeper) admitAll(ctx context.Context, key accountKey, shard Shard, limits Limits, definitions [][]byte, unknown []int) (Admission, error) {
	for len(unknown) > 0 {
		admitted, done, err := k.admit(ctx, key, shard, limits, len(unknown))
		if err != nil {
			return Admission{}, quorate.Errorf(quorate.Unavailable, "the limit of active series cannot be checked: %w", err)
		}
		if admitted == len(unknown) {
			return Admission{done: done}, nil
		}
		// Another sender may have brought the same series meanwhile.
		still := distinct(definitions, shard.Unknown(key.tenant, definitions))
		if len(still) == len(unknown) {
			return Admission{Excess: withRepeats(definitions, unknown[admitted:]), Limit: limits.Series}, nil
		}
		unknown = still
	}
	return Admission{}, nil
}

// admit returns how many of the wanted series a set may add.
func (k *Keeper) admit(ctx context.Context, key accountKey, shard Shard, limits Limits, wanted int) (admitted int, done func(), err error) {
	err = ErrUnshared
	if shard.Bounds().Range.Contains(k.Now().UnixMilli()) {
		// A new bucket or leader has no share. Without the metadata, a set may use an equal part of
		// the limit instead, or else the tenant could not write (PROTOCOL 29).
		unlent := 0
		if k.CutOff != nil && k.CutOff() {
			unlent = limits.Series / max(limits.Sets, 1)
		}
		admitted, done, err = k.account(key, shard).admit(ctx, wanted, unlent, k.Now(), func(ctx context.Context, active, wanted int) (Share, error) {
			return k.Borrow(ctx, Loan{key.set, key.term, key.tenant, active, wanted})
		})
	}
	if errors.Is(err, ErrUnshared) {
		// A set of another time has no active series, but it must not grow without a bound.
		return min(wanted, max(limits.Series-shard.SeriesOf(key.tenant), 0)), nil, nil
	}
	return admitted, done, err
}

// GiveBack lowers a set's share to its active series and returns their number.
func (k *Keeper) GiveBack(ctx context.Context, set quorate.ReplicaSetID, tenant quorate.TenantID, term uint64, shard Shard, version Version) (active int, err error) {
	return k.account(accountKey{set, tenant, term}, shard).giveBack(ctx, version)
}

func (k *Keeper) account(key accountKey, shard Shard) *account {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.Now()
	a := k.accounts[key]
	if a == nil {
		if k.accounts == nil {
			k.accounts, k.sweepAt = make(map[accountKey]*account), fewAccounts
		}
		if len(k.accounts) >= k.sweepAt {
			maps.DeleteFunc(k.accounts, func(_ accountKey, a *account) bool { return now.Sub(a.used) > unusedFor && a.idle() })
			k.sweepAt = max(2*len(k.accounts), fewAccounts)
		}
		a = newAccount(func() int { return shard.ActiveSeries(key.tenant, k.Now().UnixMilli()) })
		k.accounts[key] = a
	}
	a.used = now
	return a
}
