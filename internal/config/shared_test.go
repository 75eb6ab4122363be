package config

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedSettingsAreComparedByTheirMeaning(t *testing.T) {
	shared := func(content string) map[string]string {
		c, err := Load(write(t, content))
		require.NoError(t, err)
		return c.Shared()
	}
	one := shared("node_name: a\nruler: {external_labels: 'a=1, b=2'}\nalerting: {alertmanagers: [{scheme: https, timeout: 1s}]}")
	require.Equal(t, one, shared("query: {lookback: 300s}\nruler: {external_labels: {b: 2, a: 1}}\nalerting:\n alertmanagers: # ours\n - timeout: 1s\n   scheme: 'https'"))
	require.NotEqual(t, one["alerting"], shared("alerting: {alertmanagers: [{scheme: http, timeout: 1s}]}")["alerting"])
	require.NotContains(t, shared("cluster: {roles: data}"), "archive.keep")
	for _, path := range slices.Concat(ofAllNodes, ofTheLeader) {
		if !newLoader().isSection(path) {
			require.Contains(t, one, path)
		}
	}
}
