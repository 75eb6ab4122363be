package problems

import (
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate"
)

// Notifications is how a node does with the alerts of its rules.
type Notifications struct {
	// Undelivered is by the URL of the Alertmanager. The empty URL has firing alerts that were not sent.
	Undelivered map[string]Undelivered `json:"undelivered,omitempty"`
}

// Undelivered describes the alerts that have not reached an Alertmanager.
type Undelivered struct {
	Alerts  int                `json:"alerts"`
	Tenants []quorate.TenantID `json:"tenants"`
	Why     string             `json:"why"`
	// Down means that Alertmanagers are configured, but one of the tenants reaches none.
	Down bool `json:"down,omitempty"`
}

// alertsPrefix begins the IDs of the problems of notifications.
const alertsPrefix = "alerts/"

// notifications adds one problem for each Alertmanager that lacks alerts.
func (f *finder) notifications() {
	sums, nodes := make(map[string]Undelivered), make(map[string][]string)
	for _, n := range f.Map.Nodes() {
		report := f.Reports[n.ID].Notifications
		for to, u := range report.Undelivered {
			sum := sums[to]
			sums[to] = Undelivered{Alerts: sum.Alerts + u.Alerts, Tenants: append(sum.Tenants, u.Tenants...), Why: u.Why, Down: sum.Down || u.Down}
			nodes[to] = append(nodes[to], n.ID.Name)
		}
	}
	for _, to := range slices.Sorted(maps.Keys(sums)) {
		f.add(undelivered(to, sums[to], nodes[to]))
	}
}

func undelivered(to string, u Undelivered, nodes []string) Problem {
	p := Problem{
		ID: alertsPrefix + to, Level: Attention, Nodes: nodes, affected: u.Tenants,
		What:   fmt.Sprintf("Alerts have not reached the Alertmanager %s: %d", to, u.Alerts),
		Effect: "Nobody is told of them, unless another Alertmanager has them.",
		Self:   "Their rules send them again, every two minutes by default. The last reason was: " + u.Why,
		Todo:   "Repair the Alertmanager or the way to it. After a change of alerting or ruler.alertmanager_url, restart the nodes one by one.",
	}
	if to == "" {
		p.ID, p.What = alertsPrefix+"unsent", fmt.Sprintf("Firing alerts are not sent to an Alertmanager: %d", u.Alerts)
		p.Effect = "People may not be told of them."
		p.Todo = "Give all nodes an Alertmanager, by alerting or ruler.alertmanager_url. Drop alerts that nobody needs by alerting.alert_relabel_configs."
	}
	if u.Down {
		p.Level, p.Effect = Broken, "Nobody is told of them: no Alertmanager accepts them."
	}
	return p
}

// undeliveredFor returns the most urgent problem with the alerts of some tenants, if there is one.
// It says nothing about other tenants or the network.
func undeliveredFor(found []Problem, covers func(...quorate.TenantID) bool) []Problem {
	for _, p := range sorted(slices.Clone(found)) {
		if slices.ContainsFunc(p.affected, func(t quorate.TenantID) bool { return covers(t) }) {
			return []Problem{{
				ID: alertsPrefix + "own", Level: p.Level, Since: p.Since, What: "Some of your alerts have not reached an Alertmanager",
				Effect: "People may not be told of them.", Todo: "Tell an operator, who can see the cause.",
			}}
		}
	}
	return nil
}
