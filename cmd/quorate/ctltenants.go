package main

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster/eraser"
	"github.com/quorate/quorate/internal/ops/admin"
)

type ctlTenants struct {
	List      ctlTenantsList      `cmd:"" help:"List the tenants."`
	Top       ctlTenantsTop       `cmd:"" help:"Show what each tenant costs, the most expensive first."`
	Ledger    ctlTenantsLedger    `cmd:"" help:"Show what became of the samples of tenants: stored, dropped or rejected, and why."`
	Describe  ctlTenantsDescribe  `cmd:"" help:"Show a tenant with its limits and the policies of its samples."`
	Create    ctlTenantsCreate    `cmd:"" help:"Create a tenant."`
	Limits    ctlTenantsLimits    `cmd:"" help:"Show or change the limits of a tenant, or of all tenants."`
	Retention ctlTenantsRetention `cmd:"" help:"Limit the age of a tenant's samples to less than its policy does."`
	Move      ctlTenantsMove      `cmd:"" help:"Place a tenant's later samples under another policy."`
	Rename    ctlTenantsRename    `cmd:"" help:"Give a tenant another name. The old one still leads to it."`
	Unalias   ctlTenantsUnalias   `cmd:"" help:"Free an earlier name of a tenant."`
	Delete    ctlTenantsDelete    `cmd:"" help:"Delete a tenant. It can be recovered for a week."`
	Recover   ctlTenantsRecover   `cmd:"" help:"Recover a deleted tenant."`

	CleanTombstones ctlTenantsClean `cmd:"" help:"Erase the deleted series of a tenant from all nodes, and list the backups that may still have them."`
}

// tenantArgument is the argument for a tenant.
type tenantArgument struct {
	adminFlags
	Tenant string `arg:"" placeholder:"TENANT" help:"The tenant's name."`
}

// do requests a change of the tenant and prints one line about it.
func (c *tenantArgument) do(ctx context.Context, p process, what string, parameters url.Values, line func(admin.ChangedTenant) string) error {
	if parameters == nil {
		parameters = url.Values{}
	}
	parameters.Set("tenant", c.Tenant)
	var done admin.ChangedTenant
	return c.tell(ctx, p, "tenants/"+what, parameters, &done, func() string { return "tenant " + c.Tenant + " " + line(done) })
}

type ctlTenantsList struct{ adminFlags }

func (c *ctlTenantsList) run(ctx context.Context, p process) error {
	return c.list(ctx, p, "tenants", nil, column{"tenant", "name"}, column{"id", "id"}, column{"policy", "policy"},
		column{"retention", "retention"}, column{"state", "state"}, column{"created", "created"}, column{"aliases", "aliases"})
}

type ctlTenantsTop struct {
	adminFlags
	By string `name:"by" enum:"samples,refused,series,memory,disk,queries" default:"samples" placeholder:"COST" help:"Order: samples, refused, series, memory, disk or queries (default ${default})."`
}

// unflushedNote explains why a tenant with samples may have no disk bytes.
const unflushedNote = "DISK BYTES leaves out the logs, where new samples are stored until a flush (flush.max_age, 30m by default). " +
	"Until then, those samples count under MEMORY BYTES."

// Help returns the detailed help.
func (*ctlTenantsTop) Help() string { return unflushedNote }

func (c *ctlTenantsTop) run(ctx context.Context, p process) error {
	var costs []admin.TenantCost
	data, err := c.read(ctx, p, "tenants/top", url.Values{"by": {c.By}}, &costs)
	if err != nil {
		return err
	}
	err = c.print(p, data, []column{
		{"tenant", "tenant"}, {"samples/s", "samples_per_second"}, {"refused/s", "refused_samples_per_second"},
		{"active series", "active_series"}, {"memory bytes", "memory_bytes"}, {"disk bytes", "disk_bytes"},
		{"queries/s", "queries_per_second"}, {"query load", "query_load"}, {"read samples/s", "read_samples_per_second"},
	})
	unflushed := slices.ContainsFunc(costs, func(t admin.TenantCost) bool { return t.DiskBytes == 0 && t.MemoryBytes > 0 })
	if err == nil && unflushed && c.Output != "json" {
		_, err = fmt.Fprintln(p.stderr, "note:", unflushedNote)
	}
	return err
}

type ctlTenantsDescribe struct{ tenantArgument }

func (c *ctlTenantsDescribe) run(ctx context.Context, p process) error {
	return c.show(ctx, p, "describe/tenant", url.Values{"tenant": {c.Tenant}})
}

type ctlTenantsCreate struct {
	tenantArgument
	Policy string `name:"policy" default:"default" placeholder:"NAME" help:"The policy for its samples (default ${default})."`
}

func (c *ctlTenantsCreate) run(ctx context.Context, p process) error {
	return c.do(ctx, p, "create", url.Values{"policy": {c.Policy}}, func(t admin.ChangedTenant) string {
		return fmt.Sprintf("is created under policy %s", t.Policy)
	})
}

type ctlTenantsLimits struct {
	adminFlags
	All    bool     `name:"all" help:"The limits for all tenants."`
	Values []string `arg:"" optional:"" placeholder:"[TENANT] [NAME=VALUE …]" help:"The tenant, unless --all is given, and the limits to change. An empty value removes a limit."`
}

// Help returns the detailed help.
func (*ctlTenantsLimits) Help() string {
	return `Without NAME=VALUE, lists the limits that apply. docs/limits.md describes them. A change acts on all nodes within a second or two.`
}

func (c *ctlTenantsLimits) run(ctx context.Context, p process) error {
	parameters, changes := url.Values{}, c.Values
	if c.All {
		parameters.Set("all", "true")
	} else {
		if len(changes) == 0 || strings.Contains(changes[0], "=") { // no tenant has such a name
			return usageError{fmt.Errorf("name a tenant before the limits, or give --all")}
		}
		parameters.Set("tenant", changes[0])
		changes = changes[1:]
	}
	columns := []column{{"limit", "name"}, {"value", "value"}, {"of", "of"}}
	if len(changes) == 0 {
		return c.list(ctx, p, "tenants/limits", parameters, columns...)
	}
	parameters["limit"] = changes
	data, err := c.post(ctx, p, "tenants/limits", parameters)
	if err != nil {
		return err
	}
	return c.print(p, data, columns)
}

type ctlTenantsRetention struct {
	tenantArgument
	retentionPreview
	Retention string `arg:"" placeholder:"DURATION" help:"Maximum age of its samples; 0s for that of its policy."`
}

func (c *ctlTenantsRetention) run(ctx context.Context, p process) (err error) {
	p.stderr = &distinctWriter{Writer: p.stderr}
	tenant := retentionOwner{&c.adminFlags, "tenant", c.Tenant}
	if c.DryRun {
		return tenant.dryRun(ctx, p, c.Retention)
	}
	if c.Retention, err = c.confirmRetention(ctx, p, tenant, c.Retention); err != nil {
		return err
	}
	return c.change(ctx, p, "tenants/retention", url.Values{"tenant": {c.Tenant}, "retention": {c.Retention}})
}

type ctlTenantsMove struct {
	tenantArgument
	Policy string `arg:"" placeholder:"POLICY" help:"The policy."`
}

func (c *ctlTenantsMove) run(ctx context.Context, p process) error {
	return c.do(ctx, p, "move", url.Values{"policy": {c.Policy}}, func(t admin.ChangedTenant) string {
		text := fmt.Sprintf("has policy %s for samples from %s on", t.Policy, t.From)
		if t.Already {
			text = "already " + text
		}
		if t.Warning != "" {
			text += "; " + t.Warning
		}
		return text
	})
}

type ctlTenantsRename struct {
	tenantArgument
	To string `arg:"" placeholder:"NAME" help:"The tenant's next name."`
}

func (c *ctlTenantsRename) run(ctx context.Context, p process) error {
	return c.do(ctx, p, "rename", url.Values{"to": {c.To}}, func(t admin.ChangedTenant) string {
		if t.Already {
			return "already has the name " + t.Name
		}
		return fmt.Sprintf("has the name %s; %s still leads to it", t.Name, c.Tenant)
	})
}

type ctlTenantsUnalias struct {
	adminFlags
	Alias string `arg:"" placeholder:"NAME" help:"The earlier name."`
}

// Help returns the detailed help.
func (*ctlTenantsUnalias) Help() string {
	return `Senders that still use the name write to another tenant from then on: to a new one, unless multi_tenancy.create_tenants is off.`
}

func (c *ctlTenantsUnalias) run(ctx context.Context, p process) error {
	var done admin.ChangedTenant
	return c.tell(ctx, p, "tenants/unalias", url.Values{"tenant": {c.Alias}}, &done, func() string {
		return fmt.Sprintf("%s is free, and no longer leads to tenant %s", c.Alias, done.Name)
	})
}

type ctlTenantsDelete struct {
	tenantArgument
	confirmation
}

func (c *ctlTenantsDelete) run(ctx context.Context, p process) error {
	if err := c.confirm(ctx, p, fmt.Sprintf("Delete tenant %s? Its samples disappear from queries now, and from the disks after a week.", c.Tenant)); err != nil {
		return err
	}
	return c.do(ctx, p, "delete", nil, func(t admin.ChangedTenant) string {
		if t.Already {
			return "was already deleted at " + t.Deleted
		}
		return fmt.Sprintf("is deleted; \"quorate ctl tenants recover %s\" undoes it for a week", c.Tenant)
	})
}

type ctlTenantsRecover struct{ tenantArgument }

func (c *ctlTenantsRecover) run(ctx context.Context, p process) error {
	return c.do(ctx, p, "recover", nil, func(t admin.ChangedTenant) string {
		if t.Already {
			return "was not deleted: nothing has changed"
		}
		return "is recovered with its samples"
	})
}

type ctlTenantsClean struct{ tenantArgument }

func (c *ctlTenantsClean) run(ctx context.Context, p process) error {
	var copies []eraser.Copy
	return c.tell(ctx, p, "tenants/clean-tombstones", url.Values{"tenant": {c.Tenant}}, &copies, func() string {
		lines := []string{"the deleted series of tenant " + c.Tenant + " are erased"}
		for _, remaining := range copies {
			lines = append(lines, "may still be in: "+remaining.String())
		}
		return strings.Join(lines, "\n")
	})
}

type ctlPairs struct {
	List ctlPairsList `cmd:"" help:"List the HA clusters of Prometheus servers, each with its elected server."`
}

type ctlPairsList struct{ adminFlags }

func (c *ctlPairsList) run(ctx context.Context, p process) error {
	return c.list(ctx, p, "pairs", nil, column{"tenant", "tenant"}, column{"cluster", "cluster"}, column{"replica", "replica"},
		column{"since", "since"}, column{"last sample", "last_sample"})
}
