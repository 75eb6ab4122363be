// Package testsize chooses between the two forms of a test. The short form is the default. The long
// one has more seeds, rounds or cases, and runs with QUORATE_SOAK=1, as `make soak` sets it.
package testsize

import "os"

// Long reports whether tests run in their long form.
func Long() bool { return os.Getenv("QUORATE_SOAK") == "1" }

// Of returns the size of a test in the form that runs.
func Of[T any](short, long T) T {
	if Long() {
		return long
	}
	return short
}
