package metricuse

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// ignoreLabel marks a selector that is no use of its metrics. Grafana's Metrics Drilldown adds
// __ignore_usage__="" to its previews.
const ignoreLabel = "__ignore_usage__"

// isScan reports whether a selector is about no particular metric, or asks not to count as use.
func isScan(selector []*labels.Matcher) bool {
	return isIgnored(selector) || !slices.ContainsFunc(selector, picksNames)
}

func isIgnored(selector []*labels.Matcher) bool {
	for _, m := range selector {
		if m.Name == ignoreLabel {
			return true
		}
	}
	return false
}

// picksNames reports whether a matcher asks for particular metrics, as __name__=~"node_.*" does. A negative
// matcher does not, nor one that takes arbitrary names, such as =~".+" or =~"[a-z].*". The two names
// that it tries have no letter in common, so that =~"q.*" still picks.
func picksNames(m *labels.Matcher) bool {
	if !isAboutName(m) || !isPositive(m.Type) {
		return false
	}
	return !m.Matches("qzx_jqv") || !m.Matches("bkw_fyh")
}

func isAboutName(m *labels.Matcher) bool { return m.Name == nameLabel }

func isPositive(t labels.MatchType) bool { return t == labels.MatchEqual || t == labels.MatchRegexp }
