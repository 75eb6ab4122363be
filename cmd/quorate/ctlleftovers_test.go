package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCtlLeftoversNamesEachSetting(t *testing.T) {
	const answer = `{"status":"success","data":[{"policy":"a","key":"retention","value":"1w","before":"1y"}]}`
	for command, want := range map[string]string{
		"list":              "GET /api/v1/admin/leftovers",
		"keep --tenant=a":   "POST /api/v1/admin/leftovers/keep?tenant=a",
		"remove --policy=a": "POST /api/v1/admin/leftovers/remove?policy=a",
	} {
		asked, printed, err := ctl(t, answer, strings.Fields("leftovers "+command)...)
		require.NoError(t, err)
		require.Equal(t, want, asked)
		require.Contains(t, printed, "policies.a.retention: 1w (1y without the file)")
	}
}
