package main

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/ops/admin"
)

type ctlSalvage struct {
	Discard ctlSalvageDiscard `cmd:"" help:"Give up the samples that a node has and does not serve, after they were imported."`
}

type ctlSalvageDiscard struct {
	nodeArgument
	confirmation
}

// Help returns the detailed help.
func (*ctlSalvageDiscard) Help() string {
	return `"quorate ctl status" reports replicas that the metadata do not know, replicas that were set aside, and tenants without a name. Take their samples back with "quorate import" first. This command does not check that.

The replicas go to the node's trash, which deletes them after storage.trash_keep, or at once if the disk is short of space. The samples of tenants without a name stay in their sets, and are no longer reported.`
}

func (c *ctlSalvageDiscard) run(ctx context.Context, p process) error {
	if err := c.confirm(ctx, p, fmt.Sprintf("Give up the samples that %s does not serve? Those that were not imported are lost.", c.Node)); err != nil {
		return err
	}
	var done admin.Discarded
	return c.tell(ctx, p, "salvage/discard", url.Values{"node": {c.Node}}, &done, func() string {
		var lines []string
		for _, dir := range done.Moved {
			lines = append(lines, "moved to the trash: "+dir)
		}
		for _, tenant := range done.Dismissed {
			lines = append(lines, fmt.Sprintf("no longer reported: tenant %d", tenant))
		}
		for _, set := range done.Waiting {
			lines = append(lines, fmt.Sprintf("kept: the sealed file of set %d, which needs \"quorate ctl recover --set=%[1]d\" first", set))
		}
		if len(lines) == 0 {
			return done.Node + " has nothing to discard"
		}
		return strings.Join(lines, "\n")
	})
}
