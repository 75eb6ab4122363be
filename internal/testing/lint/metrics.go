package lint

import (
	"fmt"
	"regexp"
	"strings"
)

const metricsPage = "docs/metrics.md"

// metricsTable matches a generated table, and the comment before it with the prefixes of its metrics.
var metricsTable = regexp.MustCompile(`(?m)^<!-- metrics: (.+) -->\n(?:\n(?:\|.*\n)+)?`)

// Metrics checks that docs/metrics.md lists every metric as the server's source declares it.
func Metrics(t *Tree) []Problem {
	page, problems := MetricsReference(t)
	if len(problems) == 0 && page != t.Pages[metricsPage] {
		return []Problem{{Path: metricsPage, What: "the tables are not current; run: go test ./internal/testing/lint -update"}}
	}
	return problems
}

// MetricsReference returns docs/metrics.md with current tables, and a problem for each metric that
// these lack. A metric belongs to the table that lists the longest prefix of its name.
func MetricsReference(t *Tree) (string, []Problem) {
	page := t.Pages[metricsPage]
	tables := metricsTable.FindAllStringSubmatch(page, -1)
	metrics, problems := declaredMetrics(t)
	rows := make(map[string]string) // by the prefixes of their table
	for _, m := range metrics {
		var table, longest string
		for _, match := range tables {
			for prefix := range strings.FieldsSeq(match[1]) {
				if strings.HasPrefix(m.name, metricPrefix+prefix) && len(prefix) > len(longest) {
					table, longest = match[1], prefix
				}
			}
		}
		if table == "" {
			problems = append(problems, Problem{Path: metricsPage, What: m.name + " has no table; add its prefix to the comment before one"})
			continue
		}
		rows[table] += m.row()
	}
	return metricsTable.ReplaceAllStringFunc(page, func(old string) string {
		table := metricsTable.FindStringSubmatch(old)[1]
		return "<!-- metrics: " + table + " -->\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n" + rows[table]
	}), problems
}

func (m metric) row() string {
	labels := ""
	if len(m.labels) > 0 {
		labels = "`" + strings.Join(m.labels, "`, `") + "` "
	}
	return fmt.Sprintf("| `%s` | %s | %s| %s |\n", m.name, m.kind, labels, strings.ReplaceAll(m.help, "|", `\|`))
}
