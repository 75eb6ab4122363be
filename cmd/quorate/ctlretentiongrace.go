package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/ops/admin"
)

// purgeDelays names the usual reasons why due buckets stay; see rule 17 of docs/protocol.md.
const purgeDelays = "purges and drops wait until the metadata leader has led for an hour, and until the first bucket of a new cluster or policy has ended"

type ctlRetentionEndGrace struct {
	adminFlags
	confirmation
	Tenant     string `name:"tenant" xor:"tenants" nonempty:"" placeholder:"NAME" help:"The tenant, if multi-tenancy is on."`
	AllTenants bool   `name:"all-tenants" xor:"tenants" help:"All tenants that have a grace. Any of them can keep a whole day."`
	DryRun     bool   `name:"dry-run" xor:"preview" help:"Only show what would be deleted."`
	NoPreview  bool   `name:"no-preview" xor:"preview" help:"Do not count what is deleted."`
}

func (c *ctlRetentionEndGrace) run(ctx context.Context, p process) error {
	const path = "retention/end-grace"
	whose := url.Values{}
	if c.AllTenants {
		whose.Set("all_tenants", "true")
	} else if c.Tenant != "" {
		whose.Set("tenant", c.Tenant)
	}
	var end admin.GraceEnd
	if !c.NoPreview {
		if _, err := c.askRetention(ctx, p, http.MethodGet, path, whose, &end); err != nil {
			return err
		}
		if err := c.printPreview(p, end); err != nil {
			return err
		}
	}
	result := "nothing was changed"
	if !c.DryRun {
		if err := c.confirm(ctx, p, "Permanently delete the hidden series? Once they are purged, no undo brings them back."); err != nil {
			return err
		}
		if _, err := c.askRetention(ctx, p, http.MethodPost, path, whose, &end); err != nil {
			return err
		}
		result = `the grace has ended; "quorate ctl retention show" follows the purge` + "\n" + purgeDelays
	}
	if c.Output == "json" {
		return c.printOne(p, end)
	}
	_, err := fmt.Fprintln(p.stdout, result)
	return err
}

func (c *ctlRetentionEndGrace) printPreview(p process, end admin.GraceEnd) error {
	var lines strings.Builder
	for _, name := range end.Tenants {
		lines.WriteString(fieldLine("tenant", name))
		lines.WriteString(cmp.Or(costLine("deletes", end.Hidden[name]), fieldLine("deletes", "unknown")))
	}
	if c.Output == "json" {
		return writeAligned(p.stderr, lines.String())
	}
	return writeAligned(p.stdout, lines.String())
}
