// Package testsize chooses between the two forms of a test. The short form is the default. The long
// one has more seeds, rounds or cases, and runs with QUORATE_SOAK=1, as `make soak` sets it.
package testsize

import (
	"cmp"
	"os"
	"strconv"
	"testing"
)

// Long reports whether tests run in their long form.
func Long() bool { return os.Getenv("QUORATE_SOAK") == "1" }

// Of returns the size of a test in the form that runs.
func Of[T any](short, long T) T {
	if Long() {
		return long
	}
	return short
}

// Seed returns the seed of a random test: the test's own number plus QUORATE_SEED. CI leaves the
// variable unset, so that a commit always meets the same cases. `make soak` draws it and prints it.
func Seed(t testing.TB, own uint64) uint64 {
	t.Helper()
	offset, err := strconv.ParseUint(cmp.Or(os.Getenv("QUORATE_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatalf("QUORATE_SEED must be a whole number that is not negative: %v", err)
	}
	return own + offset
}
