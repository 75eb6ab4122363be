package remote

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate"
)

// budget limits a resource that requests hold while they are in progress. Nothing waits
// for it: a request that does not fit is refused and must be retried.
type budget struct {
	limit int64
	spare func() int64 // is added to the limit, or nil
	*usage
}

// usage is the used part of a budget. A budget with another limit can take it over.
type usage struct {
	used atomic.Int64
	// beyond is the only lease that may exceed the limit. So a request of any size is
	// accepted sooner or later, however many small ones there are, and at most one
	// request exceeds the budget.
	beyond atomic.Pointer[lease]
}

// take takes n if it fits.
func (b *budget) take(n int64) bool {
	if b.used.Add(n) > b.now() {
		b.used.Add(-n)
		return false
	}
	return true
}

// now returns the present limit.
func (b *budget) now() int64 {
	if b.spare == nil {
		return b.limit
	}
	return b.limit + b.spare()
}

// give returns n.
func (b *budget) give(n int64) { b.used.Add(-n) }

// lease is the part of a budget that one request holds. It may be used concurrently.
type lease struct {
	budget *budget
	held   atomic.Int64
	// tenant is what all requests of the tenant hold. It is nil if there is only one tenant.
	tenant *atomic.Int64
	// whole is the lease of the request of which this one is a part, or nil.
	whole *lease
}

// take takes n more if it fits, or if this lease is the one that may exceed the limit.
func (l *lease) take(n int64) bool {
	if l.takeWithin(n) {
		return true
	}
	whole := l
	if l.whole != nil {
		whole = l.whole
	}
	if l.budget.beyond.Load() != whole && !l.budget.beyond.CompareAndSwap(nil, whole) {
		return false
	}
	l.force(n)
	return true
}

// force takes n more, whether it fits or not.
func (l *lease) force(n int64) {
	l.budget.used.Add(n)
	l.note(n)
}

// reserve is take with the error for the sender.
func (l *lease) reserve(n int64) error {
	if !l.take(n) {
		return errNoBudget
	}
	return nil
}

// takeWithin takes n more if it fits. The last quarter of a budget is for tenants that hold
// less than a quarter, so that one with many requests does not keep the others out.
func (l *lease) takeWithin(n int64) bool {
	if !l.budget.take(n) {
		return false
	}
	l.note(n)
	if l.tenant == nil {
		return true
	}
	limit := l.budget.now()
	if l.tenant.Load() > limit/4 && l.budget.used.Load() > limit-limit/4 {
		l.give(n)
		return false
	}
	return true
}

func (l *lease) note(n int64) {
	l.held.Add(n)
	if l.tenant != nil {
		l.tenant.Add(n)
	}
}

// give returns n of what the lease holds.
func (l *lease) give(n int64) {
	l.budget.give(n)
	l.note(-n)
}

// release returns everything.
func (l *lease) release() {
	l.give(l.held.Load())
	l.endExcess()
}

// endExcess lets another lease exceed the limit, if this one has.
func (l *lease) endExcess() { l.budget.beyond.CompareAndSwap(l, nil) }

// holdings are what the requests of each tenant hold together.
type holdings struct {
	// named is set by the first request of another tenant than the anonymous one.
	named atomic.Bool

	mu      sync.Mutex
	tenants map[string]*holding
}

type holding struct {
	bytes, slots atomic.Int64
	waiting      [classes]atomic.Int64
	requests     int
}

// shared notes a request of a tenant, and reports whether tenants share the budgets. Until they do, the
// anonymous tenant need not leave a part to others.
func (h *holdings) shared(tenant string) bool {
	if tenant != quorate.AnonymousTenant && !h.named.Load() {
		h.named.Store(true)
	}
	return h.named.Load()
}

// enter returns the holding of a tenant until leave is called.
func (h *holdings) enter(tenant string) *holding {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tenants == nil {
		h.tenants = make(map[string]*holding)
	}
	of := h.tenants[tenant]
	if of == nil {
		of = new(holding)
		h.tenants[tenant] = of
	}
	of.requests++
	return of
}

func (h *holdings) leave(tenant string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.tenants[tenant]
	if of.requests--; of.requests == 0 {
		delete(h.tenants, tenant)
	}
}
