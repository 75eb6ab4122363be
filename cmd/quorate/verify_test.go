package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOneProblemIsReportedInTheSingular(t *testing.T) {
	require.EqualError(t, problemsFound("data", 1), "data: 1 problem found")
	require.EqualError(t, problemsFound("data", 2), "data: 2 problems found")
}
