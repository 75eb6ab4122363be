package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// fleetRange is the time that a dashboard shows.
type fleetRange struct {
	hours     int
	end       time.Time
	night     bool // it is the hour around a midnight
	dayBefore bool // it ends a day before the samples
}

// maxMoves is the number of steps after which a moving range begins again. So the night keeps its midnight.
const maxMoves = 20

// parseRanges reads the option --ranges, for so many hours of samples until a time.
func parseRanges(texts []string, maxHours int, end time.Time) (ranges []fleetRange, err error) {
	if len(texts) == 0 {
		return nil, errors.New("--ranges is empty: want at least one")
	}
	for _, text := range texts {
		const half = 30 * time.Minute
		number, sealed := strings.CutPrefix(text, "sealed-")
		switch hours, err := strconv.Atoi(number); {
		case text == "night":
			ranges = append(ranges, fleetRange{hours: 1, end: end.Add(-half).Truncate(day).Add(half), night: true})
		case err != nil || hours < 1 || hours > maxHours:
			return nil, fmt.Errorf("--ranges has %q: want night, or hours from 1 to --hours, which is %d", text, maxHours)
		case sealed && hours+24 > maxHours:
			return nil, fmt.Errorf("--ranges has %q, which needs --hours of at least %d", text, hours+24)
		case sealed:
			ranges = append(ranges, fleetRange{hours: hours, end: end.Add(-day), dayBefore: true})
		default:
			ranges = append(ranges, fleetRange{hours: hours, end: end})
		}
	}
	return ranges, nil
}

func (r fleetRange) String() string {
	if r.night {
		return "the hour around midnight"
	}
	if r.dayBefore {
		return fmt.Sprint(r.hours, " h, a day earlier")
	}
	return fmt.Sprint(r.hours, " h")
}

func (r fleetRange) start() time.Time { return r.end.Add(-time.Duration(r.hours) * time.Hour) }

// stepMinutes gives the range at most a thousand steps, as Grafana does.
func (r fleetRange) stepMinutes() int { return (r.hours*60 + 999) / 1000 }

// inTurn returns the range of one of some turns. It is a step later in each, until it reaches r.
func (r fleetRange) inTurn(turn, turns int) fleetRange {
	moves := min(max(turns-1, 0), maxMoves)
	r.end = r.end.Add(-time.Duration((moves-turn%(moves+1))*r.stepMinutes()) * time.Minute)
	return r
}
