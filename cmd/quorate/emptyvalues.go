package main

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// emptyValues returns the flags and arguments that were given as empty texts, as by an empty variable in a script.
func emptyValues(parsed *kong.Context) (empty []*kong.Value) {
	for _, element := range parsed.Path {
		value := element.Positional
		if element.Flag != nil {
			value = element.Flag.Value
		}
		if value != nil && value.Target.Kind() == reflect.String && value.Target.IsZero() {
			empty = append(empty, value)
		}
	}
	return empty
}

// rejectEmpty rejects an empty value for a flag or argument with the tag nonempty. Words in the tag
// limit it to the command lines with one of these commands or flags.
//
// Scripts rely on what a release has accepted. So a released value gets the tag only if its absence
// opens access or deletes samples: --config.file=$FILE must not start a server without authentication.
func rejectEmpty(parsed *kong.Context) error {
	for _, value := range emptyValues(parsed) {
		if !value.Tag.Has("nonempty") || !concerns(parsed, strings.Fields(value.Tag.Get("nonempty"))) {
			continue
		}
		if value.Required {
			return usageError{fmt.Errorf("%s is empty", value.ShortSummary())}
		}
		return usageError{fmt.Errorf("%s is empty; give it a value, or leave it out", value.ShortSummary())}
	}
	return nil
}

// concerns reports whether a command line has one of some commands or flags. No words concern every line.
func concerns(parsed *kong.Context, words []string) bool {
	given := strings.Fields(parsed.Command())
	for _, element := range parsed.Path {
		if element.Flag != nil && !element.Flag.Target.IsZero() {
			given = append(given, "--"+element.Flag.Name)
		}
	}
	return len(words) == 0 || slices.ContainsFunc(words, func(word string) bool { return slices.Contains(given, word) })
}

// warnOfEmpty names the empty values of a command of ctl. Other commands give some of them a meaning.
func warnOfEmpty(w io.Writer, parsed *kong.Context) error {
	if !strings.HasPrefix(parsed.Command(), "ctl ") {
		return nil
	}
	for _, value := range emptyValues(parsed) {
		if _, err := fmt.Fprintf(w, "warning: %s is empty, and counts as not given\n", value.ShortSummary()); err != nil {
			return err
		}
	}
	return nil
}
