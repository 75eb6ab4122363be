package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// fleet asks some systems for the panels and variables of Kubernetes dashboards, while samples are written.
type fleet struct {
	Systems []string `default:"quorate,quorate-3,victoriametrics" help:"Systems as for compare, or baseline. The others are compared with the last."`
	Builds  builds   `embed:""`

	Pods        int    `default:"1000" help:"Pods at a time, in multiples of 20."`
	Hours       int    `default:"80" help:"Hours of samples, one a minute."`
	Ranges      []int  `default:"1,12,72" help:"The hours that the dashboards show."`
	MemoryBytes string `placeholder:"SIZE" help:"The setting memory_bytes of each node of Quorate."`
	Panels      string `placeholder:"FILE" help:"Other panels and variables, in the format of fleetpanels.txt."`
	Times       int    `default:"21" help:"How often a query is asked, at most."`
	Native      bool   `help:"Give each pod a native histogram instead of its floats. Use it with --systems=quorate,prometheus."`
	Gzip        bool   `help:"Ask for compressed answers."`
	Keep        string `placeholder:"DIR" help:"Keep the data there, and load only what is missing."`
}

// panelPatience is the time after which three turns are enough for a panel.
const panelPatience = time.Second

// queries returns what to ask, after a check of the options.
func (f *fleet) queries() (panels, variables []fleetQuery, err error) {
	if err := checkFleet(f.Pods, f.Hours); err != nil {
		return nil, nil, err
	}
	if len(f.Ranges) == 0 || slices.Min(f.Ranges) < 1 || slices.Max(f.Ranges) > f.Hours {
		return nil, nil, fmt.Errorf("--ranges is %v: want hours from 1 to --hours, which is %d", f.Ranges, f.Hours)
	}
	if f.Panels == "" && f.Native {
		return parsePanels(nativePanels)
	}
	if f.Panels == "" {
		return parsePanels(fleetPanels)
	}
	text, err := os.ReadFile(f.Panels)
	if err != nil {
		return nil, nil, err
	}
	return parsePanels(string(text))
}

func (f *fleet) run(ctx context.Context, l *lab) error {
	panels, variables, err := f.queries()
	if err != nil {
		return err
	}
	kind := "fleet"
	if f.Native {
		kind = "native"
	}
	own := l.part(f.Keep, fmt.Sprintf("%s-%d-%d-%s", kind, f.Pods, f.Hours, strings.Join(f.Systems, "+")))
	if f.MemoryBytes != "" {
		own.settings = []string{"memory_bytes: " + f.MemoryBytes}
	}
	var all lineup
	defer func() { all.kill() }()
	loaded, err := own.loadOnce(func(now time.Time) (err error) {
		if all, err = f.Builds.startLineup(ctx, own, f.Systems); err != nil {
			return err
		}
		return loadFleet(ctx, all, newFleet(f.Pods, usualPodLife, f.Native), f.Hours, fleetEnd(now))
	})
	if err == nil && all == nil {
		if all, err = f.Builds.startLineup(ctx, own, f.Systems); err == nil {
			err = all.rest(ctx)
		}
	}
	if err != nil {
		return err
	}
	l.printf("%s pods over %d hours. The machine: %s.\n", withCommas(f.Pods), f.Hours, describeMachine())
	peaks, err := whileWriting(ctx, all, func(ctx context.Context) error {
		if err := f.compare(ctx, l, all, "panel", panels, fleetEnd(loaded)); err != nil {
			return err
		}
		return f.compare(ctx, l, all, "variable", variables, fleetEnd(loaded))
	})
	if err != nil {
		return err
	}
	l.printf("\n| system | peak memory during the queries: MB |\n|---|---|\n")
	for i, e := range all {
		l.printf("| %s | %s |\n", e.title, figure(mb(peaks[i])))
	}
	return nil
}

// compare prints a table of some queries for each range.
func (f *fleet) compare(ctx context.Context, l *lab, all lineup, kind string, queries []fleetQuery, end time.Time) error {
	if len(queries) == 0 {
		return nil
	}
	asking := turns{most: f.Times, patience: panelPatience, plain: !f.Gzip}
	for _, hours := range f.Ranges {
		table := newRatioTable(l, fmt.Sprintf("%s over %d h", kind, hours), all)
		for _, q := range queries {
			took, err := asking.medians(ctx, all.readers(), q.path(hours, end))
			if err != nil {
				return fmt.Errorf("%s %q: %w", kind, q.name, err)
			}
			table.add(q.name, took)
		}
		table.end()
	}
	return nil
}
