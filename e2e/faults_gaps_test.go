//go:build faults

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// gap is the longest wait of clients under one incident, through any node.
type gap struct{ write, query time.Duration }

func (g gap) String() string {
	return fmt.Sprintf("%.1f s for writes, %.1f s for queries", g.write.Seconds(), g.query.Seconds())
}

// gapTable has the gaps of all incidents that left each set a connected majority, by name.
type gapTable map[string][]gap

func (b gapTable) add(name string, seen observation) (g gap) {
	for _, n := range seen.nodes {
		g.write, g.query = max(g.write, n.writes.longestGap()), max(g.query, n.queries.longestGap())
	}
	b[name] = append(b[name], g)
	return g
}

// format returns the table of docs/reliability.md.
func (b gapTable) format() string {
	var text strings.Builder
	text.WriteString("| fault | times | writes: median | longest | queries: median | longest |\n|---|--:|--:|--:|--:|--:|\n")
	for _, name := range slices.Sorted(maps.Keys(b)) {
		var writes, queries []float64
		for _, g := range b[name] {
			writes, queries = append(writes, g.write.Seconds()), append(queries, g.query.Seconds())
		}
		slices.Sort(writes)
		slices.Sort(queries)
		n := len(writes)
		fmt.Fprintf(&text, "| %s | %d | %.1f s | %.1f s | %.1f s | %.1f s |\n", name, n, writes[n/2], writes[n-1], queries[n/2], queries[n-1])
	}
	return text.String()
}
