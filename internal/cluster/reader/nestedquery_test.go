package reader

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
)

// churningPods returns the samples of a small cluster in order of time. Its pods live for about half an
// hour. Some keep their name and move to another node, where they may overlap with their former self.
func churningPods(rng *rand.Rand, start, end int64) (all []oneSample) {
	for slot := range 6 {
		for from, generation := start, 0; from < end; generation++ {
			to := min(from+hour/10+rng.Int64N(hour), end)
			pod := labels.FromStrings("ns", fmt.Sprint("n", slot/2), "pod", fmt.Sprint("p", slot, ".", generation*(slot%3)))
			all = append(all, podSamples(rng, pod, fmt.Sprint("node", generation%3), from, to)...)
			from = to + pick[int64](rng, 60_000, hour/6)
		}
	}
	slices.SortStableFunc(all, func(a, b oneSample) int { return cmp.Compare(a.t, b.t) })
	return all
}

func podSamples(rng *rand.Rand, pod labels.Labels, node string, from, to int64) (all []oneSample) {
	add := func(name, label, text string, jitter int64, next func(before float64) float64) {
		ls, v := labels.NewBuilder(pod).Set("__name__", name).Set(label, text).Labels(), 0.0
		for at := from; at < to; at += 60_000 {
			if v = next(v); at+60_000 >= to && rng.IntN(3) > 0 {
				v = math.Float64frombits(value.StaleNaN)
			}
			all = append(all, oneSample{float: float{at + rng.Int64N(jitter+1), v}, labels: ls})
		}
	}
	for _, container := range []string{"app", "proxy"}[:1+rng.IntN(2)] {
		add("cpu_total", "container", container, 15_000, func(v float64) float64 { return v*float64(min(rng.IntN(30), 1)) + float64(rng.IntN(200)) })
		add("memory", "container", container, 15_000, func(float64) float64 {
			if rng.IntN(60) == 0 {
				return pick(rng, math.NaN(), math.NaN(), math.Inf(1), math.Inf(-1), math.Float64frombits(value.StaleNaN))
			}
			return float64(rng.IntN(24)-4) / 2
		})
	}
	add("info", "node", node, 0, func(float64) float64 { return 1 })
	add("ready", "", "", 0, func(float64) float64 { return float64(min(rng.IntN(5), 1)) })
	add("typed", "__type__", "gauge", 0, func(float64) float64 { return float64(rng.IntN(5)) })
	for i, le := range []string{"0.5", "2", "10", "+Inf"} {
		add("wait_bucket", "le", le, 0, func(v float64) float64 { return v + float64(10*i+rng.IntN(12)) })
	}
	return append(all, randomHistograms(rng, labels.NewBuilder(pod).Set("__name__", "latency").Labels(), from, to)...)
}

// nested draws expressions of the whole language. Prometheus passes the series of a range query from
// one operator to the next in any order. So nothing here depends on that, not even by a last bit,
// which a comparison above it would turn into a missing series.
type nested struct {
	rng  *rand.Rand
	at   int64    // a time for @, in seconds
	seen []string // vectors, to be used again
	// matchers, unless nil, replaces those of the grammar.
	matchers func() string
}

// oneOf returns one of some forms, with each placeholder replaced.
func (g *nested) oneOf(depth int, forms ...string) string {
	return placeholder.ReplaceAllStringFunc(pick(g.rng, forms...), func(name string) string {
		switch name {
		case "VECTOR":
			return g.vector(depth - 1 - g.rng.IntN(3)/2)
		case "SCALAR":
			if depth <= 0 || g.rng.IntN(3) > 0 {
				return g.oneOf(0, "NUMBER")
			}
			return g.oneOf(depth-1, "scalar(sum(VECTOR))", "scalar(VECTOR)", "(time() % 7)", "(SCALAR ARITHMETIC SCALAR)", "(SCALAR COMPARE bool SCALAR)", "(-SCALAR)")
		case "MATCHER":
			if g.matchers != nil {
				return g.matchers()
			}
		case "UNIT": // rounds away last bits, and has no tie with any other number
			return fmt.Sprint(0.01 + g.rng.Float64()/100)
		case "SHIFT":
			if g.rng.IntN(6) > 0 {
				return ""
			}
			return pick(g.rng, " offset 90s", " offset -2m", " offset 20m", " @ start()", " @ end()", fmt.Sprint(" @ ", g.at), " @ end() offset 1m")
		}
		return g.oneOf(depth, grammar[name]...)
	})
}

var placeholder = regexp.MustCompile(`[A-Z]{4,}`)

var grammar = map[string][]string{
	"NUMBER":     {"0", "1", "1", "2", "3", "0.5", "(-1)", "8", "100", "(4 * 15)", "pi()"},
	"ARITHMETIC": {"+", "-", "*", "*", "*", "/", "/", "%", "atan2"},
	"COMPARE":    {">", "<", ">=", "<=", "==", "!="},
	"OPERATOR":   {"ARITHMETIC", "ARITHMETIC", "ARITHMETIC", "COMPARE", "COMPARE", "COMPARE bool"},
	"METRIC":     {"cpu_total", "cpu_total", "memory", "memory", "memory", "info", "ready", "typed"},
	"MATCHER":    {"", "", "", "", `ns="n1"`, `pod=~"p[03].*"`, `container!="proxy"`, `ns="n0",pod=~"p1.*"`},
	"SELECTOR":   append(slices.Repeat([]string{"METRIC{MATCHER}"}, 20), `{__name__=~"memory|ready"}`, `{__name__=~"ready|typed|info"}`, `nothing{ns="n1"}`),
	"WINDOW":     {"2m", "5m", "5m", "11m", "30s"},
	"LABELS":     {"ns", "ns", "pod", "ns, pod", "ns, pod", "pod, container", "node", "", "__name__, ns", "__type__, pod"},
	"GROUPING":   {"by (LABELS)", "by (LABELS)", "without (container)", "without (pod, node)", "without ()", ""},
	"MATCHING":   {"", "", "on (LABELS)", "on (ns, pod)", "ignoring (container, node)", "ignoring (__type__, node)"},
	"PARTNER": {
		"info{MATCHER}", "ready{MATCHER}", "(ready == 1)", "max by (ns, pod, node) (info{MATCHER})", "sum by (ns, pod) (VECTOR)",
		"topk by (ns, pod) (1, info)", `label_replace(METRIC, "container", "$1", "ns", "(n2)")`, "count without (container, node) (VECTOR)", "VECTOR",
	},
	"INCLUDE": {"", "", "node", "node", "container", "node, __name__"},
	"RANGE": {
		"rate", "rate", "rate", "increase", "irate", "delta", "idelta", "deriv", "changes", "resets", "sum_over_time", "avg_over_time", "min_over_time",
		"max_over_time", "count_over_time", "last_over_time", "first_over_time", "present_over_time", "stddev_over_time", "absent_over_time",
	},
	"FUNCTION": {
		"abs", "ceil", "floor", "round", "sqrt", "ln", "log2", "log10", "sgn", "sin", "cos", "tan", "asin", "acos", "atan", "tanh", "asinh", "acosh", "atanh", "deg", "rad",
		"timestamp", "timestamp", "absent", "sort", "sort_desc", "-", "-", "DATE",
	},
	"DATE":     {"minute", "hour", "day_of_week", "day_of_month", "day_of_year", "days_in_month", "month", "year"},
	"SUBQUERY": {"(VECTOR)[WINDOW:1m]SHIFT", "(VECTOR)[WINDOW:]", "(VECTOR)[WINDOW:47s]SHIFT"},
	"NATIVE": {
		"rate(latency{MATCHER}[5m])", "sum GROUPING (rate(latency[WINDOW]))", "rate(latency[5m]) + increase(latency[2m])", "rate(latency[5m]) and ready == 1",
		"sum by (node) (rate(latency[5m]) * on (ns, pod) group_left (node) topk by (pod) (1, info))", "sum(rate(latency[5m])) / SCALAR", "latency or ready",
		"avg GROUPING (irate(latency[5m]) or ready)", `max GROUPING ({__name__=~"latency|ready"})`, "(latency OPERATOR SCALAR)", "(rate(latency[5m]) OPERATOR rate(latency[WINDOW]))",
		"RANGE(latency[WINDOW:1m])", "quantile GROUPING (0.5, latency or ready)", `label_replace(latency, "node", "a", "", "")`,
	},
	"RARE": {
		"histogram_count(NATIVE)", "round(histogram_quantile(0.9, NATIVE), UNIT)", "count GROUPING (NATIVE)", "vector(SCALAR)", "DATE()", "histogram_quantile(0.5, VECTOR)",
		`label_replace(VECTOR, "__name__", "x$1", "ns", "(.*)")`, "predict_linear(SUBQUERY, NUMBER)", "quantile_over_time(0.3, SUBQUERY)",
		"predict_linear(SELECTOR[WINDOW]SHIFT, NUMBER)", "count(bottomk GROUPING (SCALAR, VECTOR))", "(clamp(VECTOR, -9, 9) ^ 2)", "exp(clamp(VECTOR, -9, 9))",
		"histogram_fraction(0, SCALAR, rate(wait_bucket[5m]))",
	},
}

func (g *nested) vector(depth int) string {
	if len(g.seen) > 0 && g.rng.IntN(8) == 0 {
		return pick(g.rng, g.seen...)
	}
	var text string
	if depth <= 0 {
		text = g.oneOf(0, "SELECTOR SHIFT", "SELECTOR SHIFT", "RANGE(SELECTOR[WINDOW]SHIFT)")
	} else {
		text = g.oneOf(depth,
			"(VECTOR OPERATOR SCALAR)", "(SCALAR OPERATOR VECTOR)", "(VECTOR OPERATOR VECTOR)", "(VECTOR OPERATOR MATCHING VECTOR)",
			"(sum by (ns) (VECTOR) OPERATOR count by (ns) (VECTOR))", "(VECTOR OPERATOR on (ns, pod) group_left (INCLUDE) PARTNER)",
			"(VECTOR * on (ns, pod) group_left (INCLUDE) PARTNER)", "(PARTNER OPERATOR ignoring (container, node) group_right (INCLUDE) VECTOR)",
			"(VECTOR and MATCHING VECTOR)", "(VECTOR or MATCHING VECTOR)", "(VECTOR unless MATCHING VECTOR)",
			"sum GROUPING (VECTOR)", "sum GROUPING (VECTOR)", pick(g.rng, "count", "group")+" GROUPING (VECTOR)",
			"("+pick(g.rng, "min GROUPING (", "max GROUPING (", "quantile GROUPING (0.7, ")+"VECTOR) + 0)", // either zero may win
			"round("+pick(g.rng, "avg", "stddev", "stdvar")+" GROUPING (clamp(VECTOR, -500, 500)), UNIT)",
			"(sum by (ns) ("+pick(g.rng, "topk", "bottomk")+" by (ns) (NUMBER, VECTOR)) + 0)", "topk by (ns) (NUMBER, METRIC)",
			`count_values GROUPING ("node", ceil(VECTOR))`, "(FUNCTION(VECTOR))", "(FUNCTION(VECTOR))",
			pick(g.rng, "clamp(VECTOR, SCALAR, SCALAR)", "clamp_min(VECTOR, SCALAR)", "clamp_max(VECTOR, SCALAR)", "round(VECTOR, SCALAR)"),
			`label_replace(VECTOR, `+pick(g.rng, `"pod", "$1", "pod", "(.*)\\..*")`, `"node", "on-$1", "ns", "n([01])")`, `"node", "", "", "")`),
			`label_join(VECTOR, "container", "/", "ns", "container")`, "RANGE(SUBQUERY)", "RANGE(SUBQUERY)",
			"histogram_quantile(0.9, "+pick(g.rng, "sum by (le, ns) ", "")+"(rate(wait_bucket{MATCHER}[WINDOW])))", "RARE")
	}
	g.seen = append(g.seen, text)
	return text
}

// nestedQuery returns a query that ends within two hours of a time.
func nestedQuery(rng *rand.Rand, after int64) query {
	q := query{step: pick[int64](rng, 60_000, 60_000, 25_000, 300_000), end: (after + rng.Int64N(2*hour)) / 500 * 500}
	q.start = q.end - q.step*pick(rng, 0, rng.Int64N(12), rng.Int64N(40))
	g := nested{rng: rng, at: q.end/1000 - 200}
	if q.text = g.vector(1 + rng.IntN(4)); rng.IntN(30) == 0 {
		q.text = g.oneOf(2, "SCALAR + scalar(VECTOR)", "NATIVE", "avg GROUPING (abs(VECTOR))")
	}
	if q.start == q.end && rng.IntN(30) == 0 {
		q.text = g.oneOf(2, "SUBQUERY")
	}
	return q
}
