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
	at time.Time
	// home is that of a guest. It is empty if the guest has had several.
	home string
}

func (r *recent) note(s sender, now time.Time) { r.noteHome(s, "", now) }

func (r *recent) noteHome(s sender, home string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.noted == nil {
		r.noted = make(map[sender]note)
	}
	before, known := r.noted[s]
	if known && before.home != home {
		home = ""
	}
	if known || len(r.noted) < maxRecent && max(len(s.group), len(s.name)) <= metasvc.MaxPairNameBytes {
		r.noted[s] = note{now, home}
	}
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
}

// warn tells the sender of a request, and the operator, that its result may be wrong.
func (e *Elections) warn(r *haclaim.Request, format string, args ...any) {
	r.Warning = fmt.Sprintf(format, args...)
	e.warnings.Store(r.Tenant, warning{r.Warning, e.now()})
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
