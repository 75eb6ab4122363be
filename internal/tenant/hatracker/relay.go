package hatracker

import (
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
)

// relay tells whether the replicas of a group send through one queue. Then a standby must not wait
// for the elected replica, whose samples are behind its own. It outlives the group's rounds.
// Times are readings of Elections.clock.
type relay struct {
	tenant quorate.TenantID
	group  string

	mu sync.Mutex // guards what follows
	// connection and replica are those of the group's last request.
	connection haclaim.Connection
	replica    string
	// until is when the last sign of a relay expires.
	until time.Duration
}

// observe looks for signs of a relay in a request, and reports whether the group has one.
func (q *relay) observe(now time.Duration, r *replica) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r.forwarded || r.companion != haclaim.None || r.connection.Address != "" && r.connection == q.connection && r.name != q.replica {
		q.until = now + r.timing.memory()
	}
	q.connection, q.replica = r.connection, r.name
	return now < q.until
}

// confirm notes a sign of a relay that no single request shows.
func (q *relay) confirm(now time.Duration, t timing) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.until = now + t.memory()
}

// known reports whether the group has a relay.
func (q *relay) known(now time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return now < q.until
}

// expireRelays forgets the relays of removed elections.
func (e *Elections) expireRelays() {
	for id, value := range e.relays.Range {
		q := value.(*relay)
		if election := e.meta.Map().Election(q.tenant, q.group); election == nil || election.ID != id {
			e.relays.Delete(id)
		}
	}
}
