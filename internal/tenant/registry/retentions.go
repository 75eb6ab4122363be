package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/config"
)

// Retentions returns the longest retention that a file asks of each policy, by its name. A tenant's
// retention counts for its policy, which would drop its samples.
func (r Registry) Retentions(f File) map[string]time.Duration {
	longest := make(map[string]time.Duration)
	ask := func(policy, text string) {
		if text == "" || policy == "" {
			return
		}
		retention, _ := config.ParseDuration(text) // ParseFile has checked it
		longest[policy] = max(longest[policy], retention)
	}
	for name, values := range f.Policies {
		ask(name, values["retention"])
	}
	if len(f.Tenants) == 0 {
		return longest
	}
	policies := r.policiesOfTenants()
	for name, t := range f.Tenants {
		ask(cmp.Or(t.Policy, policies[name]), t.Retention)
	}
	return longest
}

// Doubts lists the retentions of tenants that are probably meant as months. Such a slip deletes samples.
func (f File) Doubts() (doubts []string) {
	for name, t := range f.Tenants {
		if retention, _ := config.ParseDuration(t.Retention); retention > 0 && retention < time.Hour && strings.HasSuffix(t.Retention, "m") {
			doubts = append(doubts, fmt.Sprintf("tenants.%s: the retention %s is in minutes, not months; write days, or %.0fs if you mean that", name, t.Retention, retention.Seconds()))
		}
	}
	slices.Sort(doubts)
	return doubts
}

// policiesOfTenants returns the name of each tenant's latest policy, by its names.
func (r Registry) policiesOfTenants() map[string]string {
	policies := make(map[string]string)
	for _, t := range r.Client.Tenants() {
		if p := r.Client.Map().Policy(t.Placements[len(t.Placements)-1].Policy); p != nil {
			for name := range t.Names() {
				policies[name] = p.Name
			}
		}
	}
	return policies
}
