package main

import (
	"context"
	"net/url"
)

type ctlTenantsLedger struct {
	adminFlags
	Tenant string `arg:"" optional:"" placeholder:"TENANT" help:"The tenant's name. Without it, all tenants are shown."`
}

// Help returns the detailed help.
func (*ctlTenantsLedger) Help() string {
	return `Each sample that a sender has offered is in one line. Each node counts from its start. docs/ledger.md explains the reasons.`
}

func (c *ctlTenantsLedger) run(ctx context.Context, p process) error {
	return c.list(ctx, p, "tenants/ledger", url.Values{"tenant": {c.Tenant}}, column{"tenant", "tenant"}, column{"outcome", "outcome"},
		column{"reason", "reason"}, column{"samples", "samples"}, column{"samples/s", "samples_per_second"}, column{"last", "last"},
		column{"newest example", "example"})
}
