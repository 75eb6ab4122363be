package main

import (
	_ "embed" // for the panels
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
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

// path returns Grafana's request for some hours before a time. It has at most a thousand steps, of whole minutes.
func (q fleetQuery) path(hours int, end time.Time) string {
	values := url.Values{"start": {strconv.FormatInt(end.Unix()-int64(hours)*3600, 10)}, "end": {strconv.FormatInt(end.Unix(), 10)}, "nocache": {"1"}}
	if q.text[0] == '/' {
		path, selector, found := strings.Cut(q.text, " ")
		if found {
			values.Set("match[]", selector)
		}
		return path + "?" + values.Encode()
	}
	minutes := (hours*60 + 999) / 1000
	values.Set("step", strconv.Itoa(minutes*60))
	values.Set("query", strings.ReplaceAll(q.text, "$w", strconv.Itoa(max(4, minutes+1))+"m"))
	return "/query_range?" + values.Encode()
}
