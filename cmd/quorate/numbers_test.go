package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTablesRoundNumbersAndJSONDoesNot(t *testing.T) {
	for _, c := range []struct{ field, number, want string }{
		{"free_bytes", "1395864371", "1.3GiB"},
		{"bytes", "0", "0B"},
		{"bytes_per_sample", "0.8765700295058734", "0.877"},
		{"cpu", "0.8765700295058734", "87.7%"},
		{"cpu", "1", "100.0%"},
		{"seconds", "12.345678901", "12.3"},
		{"seconds", "0.001234567", "0.0012"},
		{"query_load", "3e-7", "<0.0001"},
		{"samples_per_second", "1234567.8", "1234568"},
		{"value", "1234.5", "1234.5"},
		{"set", "18446744073709551615", "18446744073709551615"},
	} {
		answer := fmt.Sprintf(`{"status":"success","data":{%[1]s,"in":{%[1]s},"rows":[{%[1]s}]}}`, fmt.Sprintf("%q:%s", c.field, c.number))
		_, table, err := ctl(t, answer, "nodes", "describe", "a")
		require.NoError(t, err)
		require.Equal(t, 3, strings.Count(table, c.want+"\n"), table)
		_, exact, err := ctl(t, answer, "nodes", "describe", "a", "-o", "json")
		require.NoError(t, err)
		require.Contains(t, exact, ": "+c.number+",")
	}
}
