package main

import (
	"context"
	_ "embed" // for the rules
	"fmt"
	"net/url"
	"strconv"
	"time"
)

//go:embed churnrules.txt
var churnRules string

// churn asks some systems for the instant queries of rules, over a fleet whose pods live for up to an hour.
type churn struct {
	Systems []string `default:"quorate,victoriametrics" help:"Systems as for compare, or baseline. The others are compared with the last."`
	Builds  builds   `embed:""`

	Pods  int `default:"2000" help:"Pods at a time, in multiples of 20."`
	Hours int `default:"12" help:"Hours of samples, one a minute."`
	Times int `default:"21" help:"How often a query is asked, at most."`
}

func (c *churn) run(ctx context.Context, l *lab) error {
	if err := checkFleet(c.Pods, c.Hours); err != nil {
		return err
	}
	all, err := c.Builds.startLineup(ctx, l, c.Systems)
	if err != nil {
		return err
	}
	defer all.kill()
	l.printf("%s pods at a time over %d hours. The machine: %s.\n", withCommas(c.Pods), c.Hours, describeMachine())
	table := newRatioTable(l, "rule", all)
	if err := c.measure(ctx, all, fleetEnd(time.Now()), table.add); err != nil {
		return err
	}
	table.end()
	return nil
}

// measure loads the fleet up to a time, and reports each system's median for each rule, in ms.
func (c *churn) measure(ctx context.Context, all lineup, end time.Time, report func(rule string, took []float64)) error {
	rules, _, err := parsePanels(churnRules)
	if err != nil {
		return err
	}
	if err := loadFleet(ctx, all, newFleet(c.Pods, time.Hour, false), c.Hours, end); err != nil {
		return err
	}
	path := func(query string) string { // the last minute has the stale markers of most pods
		return "/query?" + url.Values{"query": {query}, "time": {strconv.FormatInt(end.Add(-2*fleetInterval).Unix(), 10)}, "nocache": {"1"}}.Encode()
	}
	// Alerts that do not fire have empty answers, so this shows that the pods are there.
	if err := all.awaitAnswer(ctx, path(fmt.Sprint("count(up) == ", c.Pods))); err != nil {
		return err
	}
	asking := turns{most: c.Times, patience: panelPatience, plain: true, allowEmpty: true}
	_, err = whileWriting(ctx, all, func(ctx context.Context) error {
		for _, q := range rules {
			took, err := asking.medians(ctx, all.readers(), path(q.text))
			if err != nil {
				return fmt.Errorf("rule %q: %w", q.name, err)
			}
			report(q.name, took)
		}
		return nil
	})
	return err
}
