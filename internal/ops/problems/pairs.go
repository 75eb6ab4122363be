package problems

import (
	"fmt"
	"slices"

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

// maxPairWarnings limits the warnings in one problem. Nodes get different senders, so theirs may differ.
const maxPairWarnings = 3

// pairs adds one problem for each tenant whose senders got a warning from any node.
func (f *finder) pairs() {
	byTenant := make(map[quorate.TenantID][]PairWarning)
	for _, n := range f.Map.Nodes() {
		for id, w := range f.Reports[n.ID].Pairs {
			if known := byTenant[id]; len(known) < maxPairWarnings && !slices.Contains(known, w) {
				byTenant[id] = append(known, w)
			}
		}
	}
	for id, warnings := range byTenant {
		p := Problem{
			ID: fmt.Sprintf("%s%d", pairsPrefix, id), Level: Attention, Tenant: warnings[0].Tenant, TenantID: id,
			What: "HA deduplication cannot match some series", Effect: pairsEffect + " The warning is: " + warnings[0].Why,
			Self: "This is over 5 minutes after the last such request.", Todo: pairsTodo, Command: "quorate ctl pairs list",
		}
		for _, w := range warnings[1:] {
			p.Effect += ". Another node warns: " + w.Why
		}
		if p.Tenant != quorate.AnonymousTenant {
			p.What += " of tenant " + p.Tenant
		}
		f.add(p)
	}
}
