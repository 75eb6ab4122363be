package interchange

import (
	"fmt"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/internal/query/metricsql"
)

// Selection selects the samples to transfer. The zero value selects all.
type Selection struct {
	// From and To limit the samples' timestamps (ms), From inclusive, To exclusive; 0
	// means no limit.
	From, To int64
	// Match are PromQL series selectors. A series is selected if it matches at least
	// one of them. Without any, all are selected.
	Match []string
}

// parse checks the selection and returns the selectors' matchers.
func (s *Selection) parse() ([][]*labels.Matcher, error) {
	if s.From != 0 && s.To != 0 && s.From >= s.To {
		return nil, fmt.Errorf("the range from %s to %s is empty", formatTime(s.From), formatTime(s.To))
	}
	all := make([][]*labels.Matcher, len(s.Match))
	for i, text := range s.Match {
		matchers, err := metricsql.NewParser(parser.Options{}).ParseMetricSelector(text)
		if err != nil {
			return nil, fmt.Errorf("selector %q: %w", text, err)
		}
		all[i] = matchers
	}
	return all, nil
}

// clip limits the closed range [mint, maxt] to the selection.
func (s *Selection) clip(mint, maxt int64) (int64, int64) {
	if s.From != 0 {
		mint = max(mint, s.From)
	}
	if s.To != 0 {
		maxt = min(maxt, s.To-1)
	}
	return mint, maxt
}
