package main

import (
	_ "embed" // for the panels
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

//go:embed fleetpanels.txt
var fleetPanels string

// fleetQuery is a panel or a variable of a dashboard.
type fleetQuery struct{ name, text string }

// parsePanels reads the format of fleetpanels.txt.
func parsePanels(text string) (panels, variables []fleetQuery, err error) {
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch name, query, found := strings.Cut(line, " | "); {
		case line == "" || line[0] == '#':
		case !found:
			return nil, nil, fmt.Errorf("line %d of the panels is %q: want NAME | QUERY", i+1, line)
		case query[0] == '/':
			variables = append(variables, fleetQuery{name, query})
		default:
			panels = append(panels, fleetQuery{name, query})
		}
	}
	if len(panels)+len(variables) == 0 {
		return nil, nil, errors.New("the file of panels has no query")
	}
	return panels, variables, nil
}

// path returns Grafana's request for a range.
func (q fleetQuery) path(r fleetRange) string {
	values := url.Values{"start": {strconv.FormatInt(r.start().Unix(), 10)}, "end": {strconv.FormatInt(r.end.Unix(), 10)}, "nocache": {"1"}}
	if q.text[0] == '/' {
		path, selector, found := strings.Cut(q.text, " ")
		if found {
			values.Set("match[]", selector)
		}
		return path + "?" + values.Encode()
	}
	values.Set("step", strconv.Itoa(r.stepMinutes()*60))
	values.Set("query", q.expression(r))
	return "/query_range?" + values.Encode()
}

// expression returns the text of a panel with Grafana's $__rate_interval.
func (q fleetQuery) expression(r fleetRange) string {
	return strings.ReplaceAll(q.text, "$w", strconv.Itoa(max(4, r.stepMinutes()+1))+"m")
}

// movingPath returns the request of each of some turns. Its range moves as that of a dashboard that is reloaded.
func (q fleetQuery) movingPath(r fleetRange, turns int) func(turn int) string {
	return func(turn int) string { return q.path(r.inTurn(turn, turns)) }
}
