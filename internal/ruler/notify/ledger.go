package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/prometheus/notifier"

	"github.com/quorate/quorate"
)

// rememberAtLeast is how long an undelivered alert is remembered that has ended. Rules with the
// default interval send it again within this time.
const rememberAtLeast = 4 * time.Minute

// unqueued stands for the URL of an Alertmanager, for alerts that did not get into all queues.
const unqueued = ""

// backlog has the alerts of a tenant that an Alertmanager lacks.
type backlog struct {
	// expires has when each alert is forgotten, by the hash of its labels.
	expires map[uint64]time.Time
	// why is the last failure.
	why string
	// down means that the last request has delivered nothing.
	down bool
}

func (b *backlog) remove(alerts ...*notifier.Alert) {
	for _, a := range alerts {
		delete(b.expires, a.Hash())
	}
}

// account is what is known of a tenant's alerts.
type account struct {
	backlogs map[string]*backlog // by the URL of the Alertmanager
	// noClient means that no request can be made, for example because a file for TLS is gone.
	noClient bool
}

func (a *account) add(alertmanager, why string, alerts ...*notifier.Alert) {
	b := a.backlogs[alertmanager]
	if b == nil {
		b = &backlog{expires: make(map[uint64]time.Time)}
		a.backlogs[alertmanager] = b
	}
	b.why = why
	for _, alert := range alerts {
		b.expires[alert.Hash()] = time.Now().Add(max(time.Until(alert.EndsAt), rememberAtLeast))
	}
}

// prune forgets expired alerts, such as those of a deleted rule, and empty backlogs.
func (a *account) prune(now time.Time) {
	maps.DeleteFunc(a.backlogs, func(_ string, b *backlog) bool {
		maps.DeleteFunc(b.expires, func(_ uint64, at time.Time) bool { return at.Before(now) })
		return len(b.expires) == 0
	})
}

// ledger records which alerts have not been delivered.
type ledger struct {
	mu       sync.Mutex
	accounts map[quorate.TenantID]*account
}

func (l *ledger) accountLocked(tenant quorate.TenantID) *account {
	if l.accounts[tenant] == nil {
		l.accounts[tenant] = &account{backlogs: make(map[string]*backlog)}
	}
	return l.accounts[tenant]
}

// noteQueued records why firing alerts are not in all queues. An empty why means that they are.
func (l *ledger) noteQueued(tenant quorate.TenantID, alerts []*notifier.Alert, why string, noClient bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accountLocked(tenant)
	a.noClient = noClient
	for _, alert := range alerts {
		if why != "" && !alert.Resolved() {
			a.add(unqueued, why, alert)
		} else if b := a.backlogs[unqueued]; b != nil {
			b.remove(alert)
		}
	}
}

// noteRequest records the result of a request. A success also settles what removed Alertmanagers
// have missed.
func (l *ledger) noteRequest(tenant quorate.TenantID, r *http.Request, failure error, current *targets) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, to := l.accountLocked(tenant), r.URL.String()
	if failure != nil {
		a.add(to, fmt.Sprintf("%.500s", failure), alertsOf(r)...)
		a.backlogs[to].down = !errors.Is(failure, errInvalid)
		return
	}
	for alertmanager, b := range a.backlogs {
		if alertmanager == to || alertmanager != unqueued && !current.has(alertmanager) {
			b.remove(alertsOf(r)...)
			b.down = false
		}
	}
}

// alertsOf decodes a request, since a manager does not say which alerts it has put into it.
func alertsOf(r *http.Request) (alerts []*notifier.Alert) {
	body, err := r.GetBody()
	if err != nil || json.NewDecoder(body).Decode(&alerts) != nil {
		return []*notifier.Alert{{}} // so that a failure still shows
	}
	return alerts
}

// keep forgets all tenants but the given ones.
func (l *ledger) keep(tenants map[quorate.TenantID]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.accounts, func(tenant quorate.TenantID, _ *account) bool { return !tenants[tenant] })
}
