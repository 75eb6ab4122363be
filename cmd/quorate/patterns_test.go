package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfigCheckWarnsOfThePatternsInAllFiles(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"quorate.yml": `
http: {cors_origin: 'https://*.example.com'}
alerting: {alert_relabel_configs: [{action: drop, regex: test}]}
access: {tokens_file: DIR/tokens.yml}
multi_tenancy: {enabled: true, tenants_file: DIR/tenants.yml}`,
		"tokens.yml": `tokens: {guests: {secret: qrt_` + strings.Repeat("hush-123", 6) + `, scopes: [read], all_tenants: true, selectors: ['{ns!="vault-.*"}']}}`,
		"tenants.yml": `
limits: {drop_labels: ['pod_*'], ha_cluster_label: '${LABEL}'}
tenants:
  shop:
    retention_filters: ['{env=~"dev-*"}:7d']
    limits:
      limits_per_label_set: [{label_set: {team: 'a|b'}}, {label_set: {}}]
      blocked_queries: [{pattern: 'rate(x[$__interval])'}, {pattern: '.*', regex: true, time_range_longer_than: 7d}, {step_size_shorter_than: 1s}]
      metric_relabel_configs: [{action: drop, source_labels: [__name__], regex: 'go_*'}]`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(content, "DIR", dir)), 0o600))
	}
	var stdout, stderr bytes.Buffer
	require.NoError(t, run(t.Context(), []string{"config", "check", filepath.Join(dir, "quorate.yml")}, &stdout, &stderr, exitInTest))
	wanted := []string{
		"http.cors_origin: ", "alert_relabel_configs: rule 1: it drops nothing", `tokens.yml: token "guests": ns!="vault-.*": `,
		"tenants.yml: limits: drop_labels: ", "limits: ha_cluster_label: ", `tenants.shop: the filter {env=~"dev-*"}:1w: `, `tenants.shop: limits_per_label_set: team="a|b": `,
		"tenants.shop: blocked_queries: pattern: ", "tenants.shop: metric_relabel_configs: rule 1: ",
	}
	for _, want := range wanted {
		require.Contains(t, stderr.String(), want)
	}
	require.Equal(t, len(wanted), strings.Count(stderr.String(), "\n"), stderr.String())
}
