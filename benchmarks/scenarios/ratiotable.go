package main

import (
	"math"
	"slices"
	"strings"
)

// ratioTable prints the times of some systems, and how many times as fast as the last one the others are.
type ratioTable struct {
	lab     *lab
	systems int
	columns [][]float64 // the times, and then the ratios
}

// newRatioTable prints the head of a table.
func newRatioTable(l *lab, title string, all lineup) *ratioTable {
	t := &ratioTable{lab: l, systems: len(all), columns: make([][]float64, 2*len(all)-1)}
	l.printf("\n")
	t.row(title, func(i int) string {
		if i < len(all) {
			return all[i].title + ": ms"
		}
		return all[i-len(all)].title + ": times as fast"
	})
	l.printf("|---|%s\n", strings.Repeat("---|", len(t.columns)))
	return t
}

func (t *ratioTable) row(name string, cell func(column int) string) {
	t.lab.printf("| %s |", name)
	for i := range t.columns {
		t.lab.printf(" %s |", cell(i))
	}
	t.lab.printf("\n")
}

// add prints a row with a time for each system.
func (t *ratioTable) add(name string, ms []float64) {
	for i, v := range t.print(name, ms) {
		t.columns[i] = append(t.columns[i], v)
	}
}

// print is add for a row that the summary leaves out. It returns the cells.
func (t *ratioTable) print(name string, ms []float64) []float64 {
	cells := slices.Clone(ms)
	for _, own := range ms[:t.systems-1] {
		cells = append(cells, ms[t.systems-1]/own)
	}
	t.row(name, func(i int) string { return figure(cells[i]) })
	return cells
}

// end prints the summary of at least one row.
func (t *ratioTable) end() {
	t.row("**geometric mean**", func(i int) string { return figure(geometricMean(t.columns[i])) })
	if t.systems == 1 {
		return
	}
	t.row("**least ratio**", func(i int) string {
		if i < t.systems {
			return ""
		}
		return figure(slices.Min(t.columns[i]))
	})
}

func geometricMean(values []float64) float64 {
	logs := 0.
	for _, v := range values {
		logs += math.Log(v)
	}
	return math.Exp(logs / float64(len(values)))
}
