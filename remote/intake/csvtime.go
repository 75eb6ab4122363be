package intake

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// timeParser returns a function that reads times in a format as Unix times in milliseconds, or
// nil if there is no such format.
func timeParser(format string) func(cell string) (int64, error) {
	switch format {
	case "unix_s":
		return parseSeconds
	case "unix_ms":
		return func(cell string) (int64, error) { return parseUnix(cell, 1, "milliseconds") }
	case "unix_ns":
		return func(cell string) (int64, error) { return parseUnix(cell, 1e6, "nanoseconds") }
	case "rfc3339":
		return parseRFC3339
	}
	layout, custom := strings.CutPrefix(format, "custom:")
	if !custom {
		return nil
	}
	return layoutParser(layout)
}

func parseSeconds(cell string) (int64, error) {
	if whole, ok := plainWhole(cell); ok && whole < 1e12 {
		return whole * 1000, nil
	}
	seconds, err := strconv.ParseFloat(cell, 64)
	if err != nil || !(math.Abs(seconds) < 1e15) {
		return 0, fmt.Errorf("%q is no Unix time in seconds", cell)
	}
	if digits, _, scientific := strings.Cut(cell, "E+"); scientific && len(digits) < len("1.767225601") {
		return 0, roundedTime(cell, "seconds")
	}
	return int64(math.Round(seconds * 1000)), nil
}

// parseUnix reads a Unix time in a unit of which a millisecond has perMilli.
func parseUnix(cell string, perMilli int64, unit string) (int64, error) {
	at, ok := plainWhole(cell)
	if !ok {
		var err error
		at, err = strconv.ParseInt(cell, 10, 64)
		ok = err == nil
	}
	switch {
	case ok && perMilli == 1: // a division costs as much as reading the digits
		return at, checkUnit(at, perMilli, unit)
	case ok:
		return at / perMilli, checkUnit(at, perMilli, unit)
	case strings.Contains(cell, "E+"):
		return 0, roundedTime(cell, unit)
	}
	return 0, fmt.Errorf("%q is no Unix time in %s", cell, unit)
}

func roundedTime(cell, unit string) error {
	return fmt.Errorf("%q is no Unix time in %s: a spreadsheet has rounded it; format the column as a whole number", cell, unit)
}

// seemsLargerUnit reports whether a Unix time is in January 1970 in its unit, but would be after 2001 in a larger one.
func seemsLargerUnit(at, perMilli int64) bool { return at >= 1e9 && at < maxSeconds*perMilli }

// checkUnit returns an error if seemsLargerUnit.
func checkUnit(at, perMilli int64, unit string) error {
	if !seemsLargerUnit(at, perMilli) {
		return nil
	}
	return fmt.Errorf("the time %d is in January 1970, since it must be in %s; it seems to be in a larger unit, such as seconds", at, unit)
}

func parseRFC3339(cell string) (int64, error) {
	text := strings.ToUpper(strings.Replace(cell, " ", "T", 1)) // it allows a space and small letters
	// ISO 8601 also allows the offsets +0100 and +01.
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UnixMilli(), nil
		}
	}
	if _, err := time.Parse("2006-01-02T15:04:05", text); err == nil {
		return 0, fmt.Errorf("%q has no time zone; add Z or an offset like +01:00, or read it as UTC with a custom layout", cell)
	}
	return 0, fmt.Errorf("%q is no time like 2026-01-31T15:04:05Z", cell)
}

// layoutParser returns a function that reads times in a layout of package time. Those without a
// zone are in UTC. Names of other zones are rejected: CST and IST each stand for several offsets,
// and package time reads a name that the location does not know as UTC.
func layoutParser(layout string) func(cell string) (int64, error) {
	hasOffset := strings.Contains(layout, "-07") || strings.Contains(layout, "Z07")
	example := time.Date(2026, time.January, 31, 15, 4, 5, 0, time.UTC).Format(layout)
	return func(cell string) (int64, error) {
		at, err := time.ParseInLocation(layout, cell, time.UTC)
		if err != nil {
			return 0, fmt.Errorf("%q is no time in the layout %q, in which 2026-01-31T15:04:05Z is %q", cell, layout, example)
		}
		if zone, _ := at.Zone(); !hasOffset && zone != "UTC" && zone != "GMT" {
			return 0, fmt.Errorf("%q has the time zone %s, and only the names UTC and GMT are known; write an offset like +01:00, with the layout Z07:00", cell, zone)
		}
		return at.UnixMilli(), nil
	}
}
