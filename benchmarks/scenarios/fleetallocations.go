package main

import (
	"context"
	"fmt"
	"math"
	"strings"
)

// allocationTurns is the number of answers whose allocations are averaged.
const allocationTurns = 10

// printAllocations prints what some builds of Quorate allocate for each panel, on all their nodes.
// Nothing else may use them meanwhile.
func printAllocations(ctx context.Context, l *lab, all lineup, panels []fleetQuery, r fleetRange) error {
	if len(all) == 0 {
		return nil
	}
	l.printf("\n| panel over %v | answer: MB |", r)
	for _, e := range all {
		l.printf(" %s allocates: MB |", e.title)
	}
	l.printf("\n|---|---|%s\n", strings.Repeat("---|", len(all)))
	for _, q := range panels {
		var answer float64
		cells := make([]string, len(all))
		for i, e := range all {
			allocated, size, err := allocationsOf(ctx, e, q.movingPath(r, allocationTurns))
			if err != nil {
				return fmt.Errorf("panel %q: %w", q.name, err)
			}
			answer, cells[i] = max(answer, size), figure(mb(allocated))
		}
		l.printf("| %s | %s | %s |\n", q.name, figure(mb(answer)), strings.Join(cells, " | "))
	}
	return nil
}

// allocationsOf returns the mean bytes that a system allocates for a request, and those of its answer.
func allocationsOf(ctx context.Context, e entrant, path func(turn int) string) (allocated, answer float64, err error) {
	// Reading the metrics allocates too, and more while its buffers are new.
	before, reading := 0.0, math.Inf(1)
	for range 4 {
		total, err := e.allocatedBytes(ctx)
		if err != nil {
			return 0, 0, err
		}
		before, reading = total, min(reading, total-before)
	}
	for turn := range allocationTurns {
		size, _, err := turns{plain: true}.ask(ctx, e.reads, path(turn))
		if err != nil {
			return 0, 0, err
		}
		answer += float64(size)
	}
	after, err := e.allocatedBytes(ctx)
	return max(after-before-reading, 0) / allocationTurns, answer / allocationTurns, err
}

// allocatedBytes returns all that the processes have allocated on their heaps since they started.
func (d *deployment) allocatedBytes(ctx context.Context) (total float64, err error) {
	const name = "go_memstats_alloc_bytes_total"
	for _, s := range d.servers {
		families, err := s.metrics(ctx)
		if err != nil {
			return 0, err
		}
		if families[name] == nil {
			return 0, fmt.Errorf("%s has no metric %s", s.name, name)
		}
		total += sum(families[name], "")
	}
	return total, nil
}
