package hatracker

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/metasvc"
)

const (
	// remember is how long a node keeps what it has noticed about a sender.
	remember = 5 * time.Minute
	// maxRecent bounds the memory for that, since senders choose their names.
	maxRecent = 4 * metasvc.MaxElections
)

// recent is a set of senders whose members expire. The zero value is empty.
type recent struct {
	mu    sync.Mutex
	noted map[sender]note
}

type note struct {
	// first and at are when the sender was first and last noted.
	first, at time.Time
	// home is that of a guest. It is empty if the guest has had several.
	home string
}

// note adds a sender, and returns how long it has been a member.
func (r *recent) note(s sender, now time.Time) time.Duration { return r.noteHome(s, "", now) }

func (r *recent) noteHome(s sender, home string, now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.noted == nil {
		r.noted = make(map[sender]note)
	}
	before, known := r.noted[s]
	if !known {
		before.first = now
	} else if before.home != home {
		home = ""
	}
	if known || len(r.noted) < maxRecent && max(len(s.group), len(s.name)) <= metasvc.MaxPairNameBytes {
		r.noted[s] = note{before.first, now, home}
	}
	return now.Sub(before.first)
}

func (r *recent) has(s sender) bool {
	_, known := r.home(s)
	return known
}

func (r *recent) home(s sender) (home string, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, known := r.noted[s]
	return n.home, known
}

func (r *recent) expire(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.noted, func(_ sender, n note) bool { return now.Sub(n.at) > remember })
}

// warning is the last warning to a tenant's senders.
type warning struct {
	text string
	at   time.Time
	// lost means that series are lost for as long as the configuration stays.
	lost bool
}

// warn tells the sender of a request, and the operator, that its result may be wrong.
func (e *Elections) warn(r *haclaim.Request, format string, args ...any) {
	r.Warning = fmt.Sprintf(format, args...)
	e.tellOperator(r.Tenant, r.Warning, false)
}

// tellOperator replaces the warning of a tenant, unless that would hide a loss.
func (e *Elections) tellOperator(tenant quorate.TenantID, text string, lost bool) {
	value, _ := e.warnings.Load(tenant)
	if last, _ := value.(warning); lost || !last.lost || e.now().Sub(last.at) > remember {
		e.warnings.Store(tenant, warning{text, e.now(), lost})
	}
}

// Warnings returns the last warning of each tenant that got one in the last five minutes.
func (e *Elections) Warnings() map[quorate.TenantID]string {
	texts := make(map[quorate.TenantID]string)
	for tenant, value := range e.warnings.Range {
		if w := value.(warning); e.now().Sub(w.at) <= remember {
			texts[tenant.(quorate.TenantID)] = w.text
		} else {
			e.warnings.CompareAndDelete(tenant, value)
		}
	}
	return texts
}
