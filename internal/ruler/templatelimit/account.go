package templatelimit

import (
	"sync/atomic"

	"github.com/prometheus/prometheus/rules"
)

// alertBytes is the memory of an alert besides its labels and annotations.
const alertBytes = 256

// Share is a tenant's part of a node. It is safe for concurrent use.
type Share struct {
	// limit bounds held, the memory of the tenant's alerts. One rule may take half of it.
	limit int64
	held  atomic.Int64
	// turn lets one large trial run at a time, so that a tenant's templates take one core and the
	// memory of one expansion.
	turn chan struct{}
}

// NewShare returns the share of a tenant whose alerts may take some bytes.
func NewShare(bytes int64) *Share { return &Share{limit: bytes, turn: make(chan struct{}, 1)} }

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
		a.share.held.Add(-bytes)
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
	ofTenant := a.add(rule, int64(bytes))
	switch limit := a.share.limit; {
	case a.held[rule] > limit/2:
		return exceeded("the old and new alerts of the rule need over %d MiB, which is the limit on this node", limit/2>>20)
	case ofTenant > limit:
		return exceeded("the alerts of the tenant need over %d MiB, which is the limit on this node", limit>>20)
	}
	return nil
}

func (a *Account) add(rule *rules.AlertingRule, bytes int64) (ofTenant int64) {
	a.held[rule] += bytes
	return a.share.held.Add(bytes)
}
