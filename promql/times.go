package promql

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/timestamp"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/timetext"
)

// timeParam reads a parameter that is a time, in milliseconds since the epoch.
func timeParam(r *http.Request, name string, absent time.Time) (int64, error) {
	text := r.FormValue(name)
	if text == "" {
		return timestamp.FromTime(absent), nil
	}
	ms, err := timetext.Parse(text)
	if err == nil || errors.Is(err, timetext.ErrRange) {
		return ms, nil
	}
	for _, bound := range []time.Time{apiv1.MinTime, apiv1.MaxTime} { // Go formats their years, but does not parse them
		if text == bound.Format(time.RFC3339Nano) {
			return timestamp.FromTime(bound), nil
		}
	}
	if !errors.Is(err, timetext.ErrUnit) {
		err = fmt.Errorf("cannot parse %q to a valid timestamp", text) // upstream's text
	}
	return 0, invalidTime(name, err)
}

func invalidTime(name string, err error) error {
	return quorate.Errorf(quorate.Invalid, "invalid parameter %q: invalid time value for '%s': %w", name, name, err)
}

// withOpenEnd replaces an end that stands for the far future by one that all handlers read so.
func withOpenEnd(isOpen func(start, end string) bool, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if parameters := parametersIn(r.Context()); parameters.Has("end") && isOpen(parameters.Get("start"), parameters.Get("end")) {
			parameters.Set("end", "9999-12-31T00:00:00Z")
			r.Form = parameters
		}
		next(w, r)
	}
}

// checkRangeIsClear rejects the time range of a deletion that may mean all samples as well as few or none.
func checkRangeIsClear(r *http.Request, s selection) error {
	start, end := r.FormValue("start"), r.FormValue("end")
	if timetext.IsOpenEnd(start, end) {
		return invalidTime("end", fmt.Errorf("%q may be the far future in seconds, or a time in a smaller unit; give a date, or no end", end))
	}
	if s.mint > s.maxt {
		return quorate.Errorf(quorate.Invalid, "start %s is after end %s", quorate.FormatTime(s.mint), quorate.FormatTime(s.maxt))
	}
	if isNumber(start) && isSlipIntoThePast(s.mint) && s.maxt > year1980 {
		return invalidTime("start", fmt.Errorf("%q is %s, so all history would be deleted; give a date such as 2026-12-21, or no start", start, quorate.FormatTime(s.mint)))
	}
	if isNumber(end) && isSlipIntoTheFuture(s.maxt) {
		return invalidTime("end", fmt.Errorf("%q is %s, so all later samples would be deleted; give a date such as 2026-12-21, or no end", end, quorate.FormatTime(s.maxt)))
	}
	return nil
}

const year1980 = 315_532_800_000 // ms

func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil
}

// isSlipIntoThePast reports whether a time (ms) is what an age such as -600, a date such as 202701310800, or a
// recent time that has lost a digit gives. Clients send 0 or 1 for no limit.
func isSlipIntoThePast(t int64) bool {
	const longestAge = 1e11
	return t > 1000 && t < year1980 || t < -1000 && t > -longestAge
}

// isSlipIntoTheFuture is the same for a date such as 20270131080000, and for a digit too many.
func isSlipIntoTheFuture(t int64) bool { return t > 1e13 && t < 2.1e13 }

// withTimes gives a handler of upstream its times in seconds. It would read milliseconds as the far
// future. Texts that are no time are left for it to judge.
func (a *API) withTimes(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		parameters := parametersIn(r.Context())
		for _, name := range []string{"start", "end", "time"} {
			text := parameters.Get(name)
			if text == "" {
				continue
			}
			ms, err := timetext.Parse(text)
			if errors.Is(err, timetext.ErrUnit) {
				a.refuse(w, invalidTime(name, err))
				return
			}
			if seconds := strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64); err == nil && seconds != text {
				parameters.Set(name, seconds)
				r.Form = parameters
			}
		}
		next(w, r)
	}
}
