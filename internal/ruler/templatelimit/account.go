package templatelimit

import (
	"github.com/prometheus/prometheus/rules"

	"github.com/quorate/quorate/internal/ruler/rulememory"
)

// alertBytes is the memory of an alert besides its labels and annotations.
const alertBytes = 256

// Share is a tenant's part of a node. It is safe for concurrent use.
type Share struct {
	// alerts is the memory of the tenant's alerts. One rule may take half of what a tenant gets alone.
	alerts *rulememory.Share
	// turn lets one large trial run at a time, so that a tenant's templates take one core and the
	// memory of one expansion.
	turn chan struct{}
}

// NewShare returns the share of a tenant whose alerts take their memory from a pool.
func NewShare(alerts *rulememory.Pool) *Share {
	return &Share{alerts: alerts.Share(), turn: make(chan struct{}, 1)}
}

// Account has what the alerts of one group take of a Share. One goroutine at a time may use it.
type Account struct {
	share *Share
	held  map[*rules.AlertingRule]int64
}

// Account returns an empty account.
func (s *Share) Account() *Account {
	return &Account{share: s, held: make(map[*rules.AlertingRule]int64)}
}

// Reset counts the alerts of some rules instead of those that it has. Without rules, it releases all.
func (a *Account) Reset(list ...*rules.AlertingRule) {
	for _, bytes := range a.held {
		a.share.alerts.Add(-bytes)
	}
	clear(a.held)
	for _, rule := range list {
		a.recount(rule)
	}
}

// recount counts the alerts that a rule has now. It keeps resolved ones for a while, so they count too.
func (a *Account) recount(rule *rules.AlertingRule) {
	var bytes int64
	rule.ForEachActiveAlert(func(alert *rules.Alert) {
		bytes += alertBytes + int64(alert.Labels.ByteSize()+alert.Annotations.ByteSize())
	})
	a.add(rule, bytes-a.held[rule])
}

// reserve counts a part of an alert that a rule is about to create. Its old alerts exist until all new ones do.
func (a *Account) reserve(rule *rules.AlertingRule, bytes int) error {
	a.add(rule, int64(bytes))
	switch alerts := a.share.alerts; {
	case a.held[rule] > alerts.Alone()/2:
		return exceeded("the old and new alerts of the rule need over %d MiB, which is the limit on this node", alerts.Alone()/2>>20)
	case !alerts.Fits(0):
		return exceeded("the alerts of the tenant need over %d MiB, which is the limit on this node", alerts.Limit()>>20)
	}
	return nil
}

func (a *Account) add(rule *rules.AlertingRule, bytes int64) {
	a.held[rule] += bytes
	a.share.alerts.Add(bytes)
}
