package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// comparedRow is a row of the comparison's table.
type comparedRow struct {
	name  string
	value func(outcome) float64
	// query is the name of the query that the row times, if any.
	query string
	// panel is its title in the picture; empty leaves it out.
	panel string
}

// rows returns the rows that are measured.
func (c *comparison) rows() []comparedRow {
	panels := comparedRow{name: "Kubernetes panels, geometric mean: ms", panel: "Kubernetes panels, geometric mean, ms (less is better)", value: func(o outcome) float64 { return o.panels }}
	rules := comparedRow{name: "rules under churn, geometric mean: ms", panel: "Rules under churn, geometric mean, ms (less is better)", value: func(o outcome) float64 { return o.rules }}
	otlp := comparedRow{name: "samples per CPU-second by OTLP", panel: "Samples per CPU-second by OTLP (more is better)", value: func(o outcome) float64 { return o.otlp }}
	switch {
	case c.OnlyOTLP:
		return []comparedRow{otlp}
	case c.OnlyFleet:
		return []comparedRow{panels}
	case c.OnlyChurn:
		return []comparedRow{rules}
	}
	timed := func(name, query, panel string) comparedRow {
		return comparedRow{name: name, query: query, panel: panel, value: func(o outcome) float64 {
			return inMillis(o.queries[slices.IndexFunc(o.queries, func(t benchmarks.QueryTimes) bool { return t.Query.Name == query })].Median)
		}}
	}
	const rates, top, count = `sum by(job)(rate(http_requests_total[5m]))`, `topk(10, http_requests_total)`, `count({__name__=~".+"})`
	return []comparedRow{
		{name: "samples per CPU-second", panel: "Samples per CPU-second (more is better)", value: func(o outcome) float64 { return o.steady.perCPUSecond }},
		otlp,
		{name: "new series per CPU-second", panel: "New series per CPU-second (more is better)", value: func(o outcome) float64 { return o.first.perCPUSecond }},
		{name: "p99 of writes: ms", panel: "p99 of writes at full rate, ms (less is better)", value: func(o outcome) float64 { return o.steady.p99 }},
		{name: "p99 of writes of new series: ms", value: func(o outcome) float64 { return o.first.p99 }},
		{name: "peak memory: MB", panel: "Peak memory, MB (less is better)", value: func(o outcome) float64 { return mb(o.peakBytes) }},
		{name: "bytes per sample on disk, one replica", panel: "Bytes per sample on disk, one replica (less is better)", value: func(o outcome) float64 { return o.bytesPerSample }},
		{name: "ready after `kill -9`: s", panel: "Ready after kill -9, s (less is better)", value: func(o outcome) float64 { return o.ready.Seconds() }},
		{name: "acknowledged samples missing after it", value: func(o outcome) float64 { return float64(o.missing) }},
		timed("`"+rates+"`: ms", rates, "Short query: sum of rates, ms (less is better)"),
		timed("the same again, with caches: ms", rates+" again", ""),
		timed("`"+top+"`: ms", top, ""),
		timed("`"+count+"`: ms", count, ""),
		timed("`"+wholeDayQuery().Parameters.Get("query")+"` over the day: ms", wholeDayQuery().Name, "Long query: a job over a day, ms (less is better)"),
		panels,
		rules,
	}
}

func inMillis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// figure writes a number with three significant digits, and commas between thousands.
func figure(v float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64) // it was a number
	if rounded < 1000 {
		return strconv.FormatFloat(rounded, 'f', -1, 64)
	}
	return withCommas(int(rounded))
}

func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

// print writes the comparison as Markdown. Absent has a sentence for each system that has no outcome.
func (c *comparison) print(l *lab, loads comparedLoads, outcomes []outcome, absent []string) {
	row := func(name string, cell func(outcome) string) {
		l.printf("| %s |", name)
		for _, o := range outcomes {
			l.printf(" %s |", cell(o))
		}
		l.printf("\n")
	}
	head := func(name string) {
		row(name, func(o outcome) string { return o.title })
		l.printf("|---|%s\n", strings.Repeat("---|", len(outcomes)))
	}
	if !c.OnlyFleet && !c.OnlyChurn && !c.OnlyOTLP {
		l.printf("%s series × %d rounds over %d connections; %s samples just before the kill; a day of %s series every %v.\n",
			withCommas(c.Series), c.Rounds, comparedConnections, withCommas(c.Series*loads.beforeKill.Rounds), withCommas(c.DaySeries), loads.day.Interval)
	}
	if !c.OnlyFleet && !c.OnlyChurn {
		l.printf("By OTLP, %s series × %d rounds.\n", withCommas(c.OTLPServices*otlpSeries), c.OTLPRounds)
	}
	l.printf("The panels show %s pods over %d hours, and the rules read %s short-lived pods at a time. The machine: %s.\n\n",
		withCommas(c.FleetPods), c.FleetHours, withCommas(c.ChurnPods), describeMachine())
	if len(outcomes) > 0 {
		head("")
		row("version", func(o outcome) string { return o.version })
		row("replicas", func(o outcome) string { return strconv.Itoa(o.replicas) })
		row("fsync before the answer", func(o outcome) string { return map[bool]string{true: "yes", false: "no"}[o.fsyncs] })
		for _, r := range c.rows() {
			row(r.name, func(o outcome) string { return figure(r.value(o)) })
		}
		l.printf("\n")
	}
	for _, sentence := range absent {
		l.printf("%s\n\n", sentence)
	}
	if len(outcomes) == 0 {
		return
	}
	if c.Queries {
		head("query: ms / CPU ms")
		for i, t := range outcomes[0].queries {
			row("`"+t.Query.Name+"`", func(o outcome) string {
				return figure(inMillis(o.queries[i].Median)) + " / " + figure(inMillis(o.queries[i].CPU))
			})
		}
		l.printf("\n")
	}
	l.printf("<details><summary>Flags, of the first node of each system</summary>\n\n")
	for _, o := range outcomes {
		l.printf("- %s: `%s`\n", o.title, strings.Join(o.commandLines, "` and `"))
	}
	l.printf("\n</details>\n")
}

// describeMachine names processor, memory and platform.
func describeMachine() string {
	field := func(file, name string) string {
		text, _ := os.ReadFile(file) // what cannot be read is unknown
		if found := regexp.MustCompile(`(?m)^` + name + `\s*:\s*(.+?)( kB)?$`).FindSubmatch(text); found != nil {
			return string(found[1])
		}
		return "unknown"
	}
	memory := field("/proc/meminfo", "MemTotal")
	if kib, err := strconv.ParseFloat(memory, 64); err == nil {
		memory = fmt.Sprintf("%.0f GiB", kib/(1<<20))
	}
	return fmt.Sprintf("%d cores (%s), %s, %s/%s, %s", runtime.NumCPU(), field("/proc/cpuinfo", "model name"), memory, runtime.GOOS, runtime.GOARCH, runtime.Version())
}
