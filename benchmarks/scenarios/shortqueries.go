package main

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// shortQueries asks some systems for the queries of the comparison in turns, which shows smaller differences.
type shortQueries struct {
	Systems []string `default:"quorate,baseline" help:"Some of quorate, quorate-3, victoriametrics and baseline. The others are compared with the last."`
	Builds  builds   `embed:""`
	Series  int      `default:"100000" help:"Series."`
	Turns   int      `default:"9" help:"How often each system has its turn of five requests."`
}

func (s *shortQueries) run(ctx context.Context, l *lab) error {
	all, err := s.Builds.startLineup(ctx, l, s.Systems)
	if err != nil {
		return err
	}
	defer all.kill()
	loads := (&comparison{Series: s.Series, Rounds: 100, DaySeries: 500, DayRounds: 5760}).loads(time.Now())
	loads.day.Start = loads.steady.Start.Truncate(day).Add(-day) // they share a directory, and must not overlap
	for _, e := range all {
		if _, err = e.send(ctx, loads.day, 1); err == nil {
			_, err = e.compact(ctx, e.deployment, loads.day.Start, loads.day.Series*loads.day.Rounds)
		}
		if err == nil {
			_, err = e.send(ctx, loads.steady, comparedConnections)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", e.title, err)
		}
	}
	if err := all.rest(ctx); err != nil {
		return err
	}
	table := newRatioTable(l, "query", all)
	if err := s.compare(ctx, table, all, benchmarks.Queries(), loads.steady); err != nil {
		return err
	}
	if err := s.compare(ctx, table, all, append(benchmarks.DayQueries(), wholeDayQuery()), loads.day); err != nil {
		return err
	}
	table.end()
	return nil
}

func (s *shortQueries) compare(ctx context.Context, table *ratioTable, all lineup, queries []benchmarks.Query, load benchmarks.WorkloadConfig) error {
	for _, q := range queries {
		took, err := turns{most: s.Turns}.measure(len(all), func(i int) (time.Duration, error) {
			times, err := benchmarks.MeasureQuery(ctx, all[i].reads.http, q, load, 5, benchmarks.Processes{})
			return times.Median, err
		})
		if err != nil {
			return err
		}
		table.add("`"+q.Name+"`", took)
	}
	return nil
}
