package router

import (
	"fmt"
	"math/rand/v2"
)

// randomQuery returns an instant query or a range query. Most are about the last change.
func (h *history) randomQuery() query {
	rng := h.rng
	q := query{step: pick[int64](rng, 15_000, 15_000, 1_000, 60_000, 7_000, 300_000), end: h.start + rng.Int64N(3*hour)}
	selector := randomSelector(rng)
	if rng.IntN(4) > 0 {
		name := h.touched.labels.Get("__name__")
		selector = pick(rng, name, fmt.Sprintf("%s{%s}", name, h.matcher("inst")))
		q.end = h.touched.t + rng.Int64N(pick(rng, hour/60, hour/10, hour/4))
	}
	if rng.IntN(2) == 0 {
		q.end = q.end / 15_000 * 15_000
	}
	q.start = q.end - q.step*pick(rng, 0, rng.Int64N(100))
	q.text = randomExpression(rng, selector)
	if h.touched.histogram != nil && rng.IntN(3) == 0 { // these read the hints of counter resets
		q.text = fmt.Sprintf("%s(%s[1h])", pick(rng, "resets", "increase", "rate"), selector)
	}
	if rng.IntN(4) == 0 {
		// Which of two equal values is chosen depends on the order of series; their sum does not.
		q.text = fmt.Sprintf(pick(rng, "topk(1000, %s)", "sum(topk(3, %s))", "sum(bottomk(2, %s))", "topk(NaN, %s)", "bottomk(0.5, %s)", "%s / 2", "-(%s)", "absent(%s)", "(%s) or vector(1)", "timestamp(%s)", "sort_desc(%s)", "clamp_max(%s, 5)", "max(%s)",
			`label_replace(%s, "x", "$1", "job", "(.*)")`, "histogram_quantile(0.9, %s)"), q.text)
	}
	if rng.IntN(6) == 0 {
		q.text = fmt.Sprintf("(%s) %s (%s)", q.text, pick(rng, "/", ">", "and", "* on (job) group_left ()"), randomExpression(rng, randomSelector(rng)))
	}
	return q
}

func randomSelector(rng *rand.Rand) string {
	return pick(rng, "m_total", "n", "h_bucket", "typed_total", "latency", "mixed", `{job="1"}`, `m_total{inst=~"1.*"}`, `{__name__=~"m_total|n"}`)
}

func randomExpression(rng *rand.Rand, selector string) string {
	if rng.IntN(8) == 0 { // of the forms that native histograms have
		return fmt.Sprintf(pick(rng, "histogram_quantile(0.9, %s)", "histogram_count(%s)", "%s"),
			fmt.Sprintf(pick(rng, "sum by (job) (rate(%s[5m]))", "rate(%s[1m])", "sum(increase(%s[1h]))"), pick(rng, selector, "latency", "mixed")))
	}
	offset := pick(rng, "", "", "", "", "", " offset 30s", " offset -45s", " offset 7123ms", " offset 1h")
	text := selector + offset
	if rng.IntN(4) > 0 {
		f := pick(rng, "rate", "increase", "resets", "irate", "delta", "sum_over_time", "count_over_time", "min_over_time", "max_over_time", "last_over_time", "first_over_time", "present_over_time", "idelta", "avg_over_time", "stddev_over_time", "stdvar_over_time", "changes", "deriv")
		text = fmt.Sprintf("%s(%s[%s]%s)", pick(rng, f, f, "rate"), selector, pick(rng, "5m", "1m", "30s", "17500ms", "15s", "1h"), offset)
	}
	if rng.IntN(3) == 0 {
		text = fmt.Sprintf(pick(rng, "%s * 8", "%s > 3", "2 < %s", "%s < 0", "%s == bool 0", "1 - %s", "(%s + 1) %% 7", "%s ^ 2", "%s != 0"), text)
	}
	if rng.IntN(3) > 0 {
		text = pick(rng, "sum", "sum", "count", "min", "max", "avg", "group", "stddev") +
			pick(rng, "", " by (job)", " by (__name__, job)", " by (__type__)", " by (le)", " without (inst)", " without (nope, job)") + "(" + text + ")"
	}
	return text
}
