package fairqueue

import (
	"cmp"
	"time"
)

// Ledger keeps the virtual time of each tenant: for how long it has held slots, divided by its
// weight. The next slot goes to the tenant with the lowest. It is not safe for concurrent use.
type Ledger struct {
	tenants map[string]*Account
	// floor is the virtual time of the last admitted tenant. A tenant that was idle starts
	// there, so that it cannot save up time.
	floor float64
	// sweepAt is the number of tenants at which idle ones are forgotten.
	sweepAt int
}

// Account is the virtual time of one tenant.
type Account struct {
	weight  float64
	turns   int // that it has now
	waiting int // for turns
	used    float64
	at      time.Time // of used
}

const (
	// perTurn is what a turn costs beside its time (seconds), so that short ones count.
	perTurn = 0.001
	// remembered is how long what an idle tenant has had counts, if it comes back.
	remembered = 10 * time.Second
	// fewTenants is the number of tenants from which on some are forgotten.
	fewTenants = 256
)

// NewLedger returns an empty ledger.
func NewLedger() *Ledger {
	return &Ledger{tenants: make(map[string]*Account), sweepAt: fewTenants}
}

// Of returns the account of a tenant that wants a turn. It is valid as long as the tenant has
// one or waits for one.
func (l *Ledger) Of(name string, weight float64, now time.Time) *Account {
	a := l.tenants[name]
	if a == nil {
		l.sweep(now)
		a = new(Account)
		l.tenants[name] = a
	}
	if a.idle() {
		a.used = max(a.used, l.floor)
	}
	a.weight = cmp.Or(weight, 1)
	return a
}

// sweep forgets tenants that have been idle for a while.
func (l *Ledger) sweep(now time.Time) {
	if len(l.tenants) < l.sweepAt {
		return
	}
	for name, a := range l.tenants {
		if a.idle() && now.Sub(a.at) > remembered {
			delete(l.tenants, name)
		}
	}
	l.sweepAt = max(2*len(l.tenants), fewTenants)
}

// Begin gives a tenant a turn.
func (l *Ledger) Begin(a *Account, now time.Time) { l.begin(a, 1, now) }

func (l *Ledger) begin(a *Account, turns int, now time.Time) {
	a.settle(now)
	l.floor = max(l.floor, a.used)
	a.used += perTurn * float64(turns) / a.weight
	a.turns += turns
}

// End ends a turn.
func (l *Ledger) End(a *Account, now time.Time) { a.end(1, now) }

func (a *Account) end(turns int, now time.Time) {
	a.settle(now)
	a.turns -= turns
}

// Wait changes the number of requests that wait for a turn.
func (a *Account) Wait(more int) { a.waiting += more }

// Turns returns the number of turns that the tenant has now.
func (a *Account) Turns() int { return a.turns }

// Had returns the tenant's virtual time, in seconds.
func (a *Account) Had(now time.Time) float64 {
	return a.used + float64(a.turns)*max(now.Sub(a.at), 0).Seconds()/a.weight
}

func (a *Account) settle(now time.Time) { a.used, a.at = a.Had(now), now }

func (a *Account) idle() bool { return a.turns == 0 && a.waiting == 0 }
