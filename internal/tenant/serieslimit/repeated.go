package serieslimit

import "slices"

// distinct returns those positions at which a series is defined first. A batch defines a new
// series as often as its request names it, which some senders do for each sample.
func distinct(definitions [][]byte, positions []int) []int {
	seen := make(map[string]bool, len(positions))
	return slices.DeleteFunc(positions, func(at int) bool {
		repeated := seen[string(definitions[at])]
		seen[string(definitions[at])] = true
		return repeated
	})
}

// withRepeats returns all positions of the series that are defined at some positions.
func withRepeats(definitions [][]byte, positions []int) (all []int) {
	wanted := make(map[string]bool, len(positions))
	for _, at := range positions {
		wanted[string(definitions[at])] = true
	}
	for at, series := range definitions {
		if wanted[string(series)] {
			all = append(all, at)
		}
	}
	return all
}
