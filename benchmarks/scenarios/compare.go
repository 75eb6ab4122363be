package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// comparison gives Quorate and its peers the same bytes, one after the other, and prints one table.
type comparison struct {
	Systems []string `placeholder:"NAME" help:"Some of quorate, prometheus, victoriametrics, quorate-3, victoriametrics-3, thanos-3 and cortex-3 (all)."`
	Builds  builds   `embed:""`
	Picture string   `placeholder:"FILE" help:"Draw the table into this file, as SVG or PNG."`
	Queries bool     `help:"Ask all dashboard queries, and print a second table with them."`

	Series    int  `default:"100000" help:"Series."`
	Rounds    int  `default:"100" help:"Samples per series in the steady phase."`
	DaySeries int  `default:"500" help:"Series of the day."`
	DayRounds int  `default:"5760" help:"Samples per series, spread over the day."`
	LastDay   bool `help:"The day is the last 24 hours, not yesterday."`
	Times     int  `default:"21" help:"How often a query is asked, at most."`

	FleetPods  int  `default:"1000" help:"Pods of the Kubernetes fleet."`
	FleetHours int  `default:"12" help:"Hours that the fleet has, and its panels show."`
	OnlyFleet  bool `help:"Measure only the row of the Kubernetes panels."`
	ChurnPods  int  `default:"500" help:"Pods at a time of the fleet with churn."`
	OnlyChurn  bool `help:"Measure only the row of the rules under churn."`

	OTLPServices int  `name:"otlp-services" default:"100" help:"Services that send by OTLP, with 1,100 series each."`
	OTLPRounds   int  `name:"otlp-rounds" default:"40" help:"Measured samples per series by OTLP."`
	OnlyOTLP     bool `name:"only-otlp" help:"Measure only the row of OTLP."`
}

// comparedLoads are what each system is sent. The first three follow each other, with the same series.
type comparedLoads struct {
	first, steady, beforeKill benchmarks.WorkloadConfig
	day                       benchmarks.WorkloadConfig
	otlpEnd                   time.Time
	fleetEnd                  time.Time
}

// loads returns the same loads for all systems.
func (c *comparison) loads(now time.Time) comparedLoads {
	const interval, roundsBeforeKill = 15 * time.Second, 3
	// VictoriaMetrics hides the last 30 s from queries.
	next := benchmarks.RecentStart(now.Add(-time.Minute), 1+c.Rounds+roundsBeforeKill+3, interval)
	following := func(rounds int) benchmarks.WorkloadConfig {
		w := benchmarks.WorkloadConfig{Series: c.Series, Rounds: rounds, Interval: interval, Start: next, Seed: 1}
		next = next.Add(time.Duration(rounds) * interval)
		return w
	}
	end := now.Truncate(day)
	if c.LastDay {
		end = now.Add(-time.Minute).Truncate(time.Second)
	}
	return comparedLoads{
		first: following(1), steady: following(c.Rounds), beforeKill: following(roundsBeforeKill), fleetEnd: fleetEnd(now),
		otlpEnd: now.Add(-time.Minute).Truncate(time.Second),
		day:     benchmarks.WorkloadConfig{Series: c.DaySeries, Rounds: c.DayRounds, Interval: day / time.Duration(c.DayRounds), Start: end.Add(-day), Seed: 1},
	}
}

// selected returns the systems to compare, after a check of the options.
func (c *comparison) selected() ([]system, error) {
	if min(c.Series, c.DaySeries, c.Times, c.OTLPServices, c.OTLPRounds) < 1 || min(c.Rounds, c.DayRounds) < 2 {
		return nil, errors.New("want --series, --day-series, --times, --otlp-services and --otlp-rounds of at least 1, and --rounds and --day-rounds of at least 2")
	}
	if len(slices.DeleteFunc([]bool{c.OnlyFleet, c.OnlyChurn, c.OnlyOTLP, c.Queries}, func(set bool) bool { return !set })) > 1 {
		return nil, errors.New("want at most one of --only-fleet, --only-churn, --only-otlp and --queries")
	}
	if err := cmp.Or(checkFleet(c.FleetPods, c.FleetHours), checkFleet(c.ChurnPods, c.FleetHours)); err != nil || len(c.Systems) == 0 {
		return systems(), err
	}
	return systemsNamed(c.Systems)
}

func (c *comparison) run(ctx context.Context, l *lab) error {
	selected, err := c.selected()
	if err != nil {
		return err
	}
	// All are built first, so that the samples are recent when they are sent.
	var trials []*trial
	var absent []string
	for _, s := range selected {
		binary, err := c.Builds.binary(ctx, l, s)
		if err != nil {
			absent = append(absent, fmt.Sprintf("%s is not built: %v.", s.title, err))
			continue
		}
		trials = append(trials, &trial{options: c, binary: binary, outcome: outcome{system: s}})
	}
	loads := c.loads(time.Now())
	var outcomes []outcome
	var failures error
	for _, t := range trials {
		fmt.Fprintln(os.Stderr, "measuring", t.title)
		if err := t.run(ctx, l, loads); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			absent = append(absent, t.title+" failed during the measurement.")
			failures = errors.Join(failures, fmt.Errorf("%s: %w", t.title, err))
			continue
		}
		outcomes = append(outcomes, t.outcome)
	}
	c.print(l, loads, outcomes, absent)
	if c.Picture != "" && len(outcomes) > 0 {
		failures = errors.Join(failures, drawComparison(c.Picture, c.rows(), outcomes))
	}
	return failures
}
