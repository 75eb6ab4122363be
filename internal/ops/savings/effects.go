package savings

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/internal/ops/metricreport"
)

// Effect is what a change does to a panel, rule or client.
type Effect struct {
	User   string `json:"user"`
	Effect string `json:"effect"`
}

// addEffects notes what a change does to the users of its metrics.
func (a *Advice) addEffects(users []metricreport.User, c Change) {
	type identity struct{ text, group, id string }
	var order []identity
	reads := make(map[identity][]metricreport.User) // one may read several metrics, or in several ways
	for _, u := range users {
		if u.Browses() || u.Kind == "rule" && !u.Stored {
			continue
		}
		id := identity{u.Text, u.GroupID, u.ID}
		if reads[id] == nil {
			order = append(order, id)
		}
		reads[id] = append(reads[id], u)
	}
	a.Affected = []Effect{}
	for _, id := range order {
		if effect := c.effectOn(reads[id]); effect != "" {
			a.Affected = append(a.Affected, Effect{id.text, effect})
		}
	}
	a.Unaffected = len(order) - len(a.Affected)
}

// effectOn returns what changes for the reads of one user, or "" for nothing.
func (c Change) effectOn(reads []metricreport.User) string {
	if c.Drop {
		return "Would get no new samples."
	}
	var lookback time.Duration
	for _, u := range reads {
		lookback = max(lookback, time.Duration(u.LookbackSeconds)*time.Second)
	}
	if lookback <= c.Keep {
		return ""
	}
	if days := lookback.Truncate(day); days > c.Keep {
		lookback = days
	}
	effect := fmt.Sprintf("Looks back %v, and would get %v.", model.Duration(lookback), model.Duration(c.Keep))
	if lookback > 20*365*day { // it named no start
		effect = fmt.Sprintf("Reads all times, and would get %v.", model.Duration(c.Keep))
	}
	var needed []string
	for _, label := range c.Without {
		if slices.ContainsFunc(reads, func(u metricreport.User) bool { return u.Needs(label) }) {
			needed = append(needed, label)
		}
	}
	switch {
	case len(needed) > 0:
		return fmt.Sprintf("%s It depends on %s, which the recorded metric lacks.", effect, strings.Join(needed, " and "))
	case len(c.Without) > 0:
		return effect + " If it only sums series, it can read the recorded metric."
	}
	return effect
}
