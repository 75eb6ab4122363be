package problems

import (
	"fmt"

	"github.com/quorate/quorate"
)

// PairWarning says why HA deduplication may give a tenant a wrong result, and what helps.
type PairWarning struct {
	// Tenant is the tenant's name.
	Tenant string `json:"tenant"`
	Why    string `json:"why"`
}

const (
	// pairsPrefix begins the IDs of the problems of a tenant's HA deduplication.
	pairsPrefix = "pairs/"
	pairsEffect = "Some series may be missing, or stored twice."
	pairsTodo   = "Change the senders as the warning says. Their answers have it in the header X-Quorate-Warning."
)

// pairs adds one problem for each tenant whose senders got a warning from any node.
func (f *finder) pairs() {
	added := make(map[quorate.TenantID]bool)
	for _, n := range f.Map.Nodes() {
		for id, w := range f.Reports[n.ID].Pairs {
			if added[id] {
				continue
			}
			added[id] = true
			p := Problem{
				ID: fmt.Sprintf("%s%d", pairsPrefix, id), Level: Attention, Tenant: w.Tenant, TenantID: id,
				What: "HA deduplication cannot match some series", Effect: pairsEffect + " The warning is: " + w.Why,
				Self: "This is over 5 minutes after the last such request.", Todo: pairsTodo, Command: "quorate ctl pairs list",
			}
			if w.Tenant != quorate.AnonymousTenant {
				p.What += " of tenant " + w.Tenant
			}
			f.add(p)
		}
	}
}
