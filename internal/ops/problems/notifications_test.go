package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate"
)

// notifying returns the problems of notifications if the first nodes have these reports.
func notifying(t *testing.T, reports ...Notifications) []Problem {
	t.Helper()
	p := picture(t)
	p.Reports = make(map[quorate.NodeID]Report)
	for i, r := range reports {
		p.Reports[p.Map.Nodes()[i].ID] = Report{Notifications: r}
	}
	found, _ := Find(p)
	return slices.DeleteFunc(found, func(p Problem) bool { return !strings.HasPrefix(p.ID, alertsPrefix) })
}

func TestUndeliveredAlertsAreOneProblemOfTheirAlertmanager(t *testing.T) {
	found := notifying(t,
		Notifications{Undelivered: map[string]Undelivered{"http://am": {Alerts: 2, Tenants: []quorate.TenantID{1}, Why: "refused", Down: true}}},
		Notifications{Undelivered: map[string]Undelivered{"http://am": {Alerts: 3, Why: "refused"}, "": {Alerts: 1, Tenants: []quorate.TenantID{1, 2}}}},
	)
	if len(found) != 2 || found[1].ID != "alerts/unsent" || found[1].Level != Attention {
		t.Fatalf("found %+v", found)
	}
	if p := found[0]; p.Level != Broken || !strings.HasSuffix(p.What, "http://am: 5") || !strings.HasSuffix(p.Self, "refused") || len(p.Nodes) != 2 {
		t.Errorf("found %+v", p)
	}
	for tenant, want := range map[quorate.TenantID]Level{1: Broken, 2: Attention} {
		if own := ForTenants(found, only(tenant)); len(own) != 1 || own[0].Level != want || strings.Contains(fmt.Sprint(own), "refused") {
			t.Errorf("tenant %d reads %+v", tenant, own)
		}
	}
	if other := ForTenants(found, only(3)); len(other) > 0 {
		t.Errorf("a tenant without alerts reads %+v", other)
	}
}
