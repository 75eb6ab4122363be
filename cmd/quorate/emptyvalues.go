package main

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
)

// rejectEmpty rejects an empty value for a flag or argument with the tag nonempty. The tag marks
// those whose absence opens or deletes more: --config.file=$FILE must not start a server without
// authentication because the variable is empty.
// A text in the tag limits it to one of the commands that share the flag.
//
// It also rejects an empty required argument of ctl: "sets move" without its node would only remove a replica.
func rejectEmpty(parsed *kong.Context) error {
	for _, element := range parsed.Path {
		value := element.Positional
		if value != nil && value.Required && value.Target.IsZero() && strings.HasPrefix(parsed.Command(), "ctl ") {
			return usageError{fmt.Errorf("%s is empty", value.ShortSummary())}
		}
		if element.Flag != nil {
			value = element.Flag.Value
		}
		if value != nil && value.Tag.Has("nonempty") && strings.Contains(parsed.Command(), value.Tag.Get("nonempty")) && value.Target.IsZero() {
			return usageError{fmt.Errorf("%s is empty; give it a value, or leave it out", value.ShortSummary())}
		}
	}
	return nil
}
