package interchange

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// beforeExtension converts selectors for series with added labels into selectors for
// a server, which does not have these labels.
func beforeExtension(selectors [][]*labels.Matcher, external labels.Labels) [][]*labels.Matcher {
	var all [][]*labels.Matcher
	for _, matchers := range selectors {
		found := [][]*labels.Matcher{nil}
		for _, m := range matchers {
			value := external.Get(m.Name)
			switch {
			case value == "":
				found = each(found, m)
			case m.Matches(value):
				// Series whose own label matches, and series without that label.
				found = slices.Concat(each(found, m), each(found, labels.MustNewMatcher(labels.MatchEqual, m.Name, "")))
			default:
				found = each(found, m, labels.MustNewMatcher(labels.MatchNotEqual, m.Name, ""))
			}
		}
		all = append(all, found...)
	}
	return all
}

// each adds matchers to each selector.
func each(selectors [][]*labels.Matcher, more ...*labels.Matcher) [][]*labels.Matcher {
	longer := make([][]*labels.Matcher, len(selectors))
	for i, matchers := range selectors {
		longer[i] = slices.Concat(matchers, more)
	}
	return longer
}
