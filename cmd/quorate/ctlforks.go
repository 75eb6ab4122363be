package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"text/tabwriter"

	"github.com/quorate/quorate/internal/base/sizetext"
	"github.com/quorate/quorate/internal/ops/admin"
)

// lossFlag is the one flag by which commands accept a loss.
type lossFlag struct {
	AcceptLoss bool `name:"accept-loss" help:"Accept the loss that the command names without this flag."`
}

// accepted adds the flag to the parameters of a request.
func (f lossFlag) accepted(parameters url.Values) url.Values {
	if f.AcceptLoss {
		parameters.Set("accept_loss", "true")
	}
	return parameters
}

// forkFlags choose forks, and say whether to change them.
type forkFlags struct {
	adminFlags
	Point string `arg:"" optional:"" nonempty:"give-up --accept-loss" placeholder:"POINT" help:"The ID of one fork's point (default: all forks; give-up leaves those that are being taken back)."`
	Yes   bool   `name:"yes" help:"Execute the plan. Without this flag, nothing is changed."`
}

// settle prints the forks and the text plan. With --yes, it requests a path, and prints what done returns instead.
func (f *forkFlags) settle(ctx context.Context, p process, path string, parameters url.Values, plan string, done func(admin.Forks) string) error {
	request := f.post
	if f.Point != "" {
		parameters.Set("point", f.Point)
	}
	if !f.Yes {
		request, path, done = f.get, "archive/forks", func(admin.Forks) string { return plan }
	}
	data, err := request(ctx, p, path, parameters)
	if err != nil {
		return err
	}
	var result admin.Forks
	if err := json.Unmarshal(data, &result); err != nil {
		return fmt.Errorf("read the response of %s: %w", f.URL.Host, err)
	}
	switch {
	case f.Output == "json":
		err = printJSON(p.stdout, data)
	case len(result.Forks) == 0:
		_, err = fmt.Fprintln(p.stdout, "No fork waits for a decision.")
	default:
		_, err = fmt.Fprint(p.stdout, describeForks(result.Forks), "\n", done(result))
	}
	return cmp.Or(err, failureOf(result))
}

type ctlArchiveTakeBack struct {
	forkFlags
	lossFlag
}

// Help returns the detailed help.
func (*ctlArchiveTakeBack) Help() string {
	return `A fork is a point of the archive with writes that the cluster may lack: its disks went back in time, or a copy of them has run. The cluster imports the fork's samples by itself, and goes on with that if the command ends. Tenants' limits, tokens and rules are not taken back.`
}

func (c *ctlArchiveTakeBack) run(ctx context.Context, p process) error {
	const plan = "Nothing was changed. Add --yes to write these samples to the cluster. Then repeat the deletions that were made since the fork.\n" +
		"If they are not wanted, run \"quorate ctl archive give-up\".\n"
	return c.settle(ctx, p, "archive/take-back", c.accepted(url.Values{}), plan, func(f admin.Forks) string { return describeTaking(f, c.AcceptLoss) })
}

type ctlArchiveGiveUp struct{ forkFlags }

func (c *ctlArchiveGiveUp) run(ctx context.Context, p process) error {
	const plan = "Nothing was changed. Add --yes to give up the samples that only these points have.\n"
	const done = "These points are given up. After the next complete point, they expire like any other.\n"
	parameters := url.Values{}
	if !c.Yes {
		parameters.Set("kept", "true") // the plan lists what a give-up would take
	}
	return c.settle(ctx, p, "archive/give-up", parameters, plan, func(admin.Forks) string { return done })
}

// describeForks returns forks as a table.
func describeForks(forks []admin.Fork) string {
	var text, losses strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "POINT\tWRITTEN\tSETS\tSIZE\tFROM\tTO\tWHY")
	for _, f := range forks {
		_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", f.Point, cmp.Or(f.Written, "-"), f.Sets, sizetext.Round(f.Bytes), cmp.Or(f.From, "-"), cmp.Or(f.To, "-"), f.Why)
		if f.Loss != "" {
			fmt.Fprintf(&losses, "Point %s: %s\n", f.Point, strings.Join(strings.Fields(f.Loss), " "))
		}
	}
	_ = table.Flush() // a strings.Builder does not fail
	return text.String() + losses.String()
}

// describeTaking says how far forks were taken back.
func describeTaking(f admin.Forks, lossAccepted bool) string {
	switch {
	case f.Running != "":
		return fmt.Sprintf("The samples are not all back yet: %s\nThe cluster goes on by itself, and \"quorate ctl status\" shows how far it is.\n", f.Running)
	case f.Failure != "":
		return ""
	case lossAccepted:
		return "Whatever could not be read or stored is given up; the log of the metadata leader names it. The rest, if any, is taken back.\n"
	}
	return "The samples are taken back.\n"
}

func failureOf(f admin.Forks) error {
	if f.Failure == "" {
		return nil
	}
	return fmt.Errorf("%s. The rest is stored, and the point is kept. Remove the cause and run quorate ctl archive take-back --yes, or add --accept-loss to that", f.Failure)
}
