package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRatiosAreThoseToTheLastSystem(t *testing.T) {
	var out strings.Builder
	table := newRatioTable(&lab{out: &out}, "panel", lineup{{system: system{title: "A"}}, {system: system{title: "B"}}})
	table.add("fast", []float64{1, 8})
	table.add("slow", []float64{4, 2})
	table.end()
	require.Equal(t, `
| panel | A: ms | B: ms | A: times as fast |
|---|---|---|---|
| fast | 1 | 8 | 8 |
| slow | 4 | 2 | 0.5 |
| **geometric mean** | 2 | 4 | 2 |
| **least ratio** |  |  | 0.5 |
`, out.String())
}
