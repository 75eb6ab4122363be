package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/ops/problems"
)

type ctlStatus struct{ adminFlags }

// Help returns the detailed help.
func (*ctlStatus) Help() string {
	return `The exit code is 1 if something does not work for users.`
}

func (c *ctlStatus) run(ctx context.Context, p process) error {
	var list []problems.Problem
	data, err := c.read(ctx, p, "problems", nil, &list)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = printJSON(p.stdout, data)
	} else {
		_, err = fmt.Fprint(p.stdout, describeProblems(list, time.Now()))
	}
	if err == nil && len(list) > 0 && list[0].Level == problems.Broken { // the most urgent is first
		return errors.New(list[0].What)
	}
	return err
}

// describeProblems returns the problems as a text.
func describeProblems(list []problems.Problem, now time.Time) string {
	if len(list) == 0 {
		return "Everything is all right.\n"
	}
	var text strings.Builder
	for _, p := range list {
		age := max(now.Sub(p.Since), 0).Round(time.Second)
		fmt.Fprintf(&text, "%s: %s (since %s, %s)\n", strings.ToUpper(string(p.Level)), p.What, p.Since.UTC().Format(time.DateTime), age)
		for _, line := range []string{p.Effect, p.Self, p.Todo} {
			if line != "" {
				text.WriteString("  " + line + "\n")
			}
		}
		if p.Command != "" {
			text.WriteString("  $ " + p.Command + "\n")
		}
		text.WriteByte('\n')
	}
	return text.String()
}
