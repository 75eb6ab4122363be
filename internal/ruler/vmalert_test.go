package ruler

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHarmlessFieldsOfVmalertAreNotStored(t *testing.T) {
	groups, err := ParseFile("f", "n", []byte(`
groups:
- &first
  name: a
  type: prometheus
  concurrency: 2
  debug: true
  eval_alignment: false
  eval_delay: 30s
  params: {nocache: ["1"]}
  headers: []
  notifier_headers:
  extra_filter_labels: {}
  tenant: ""
  eval_offset:
  rules:
  - {alert: A, expr: up, debug: true, update_entries_limit: 5, labels: {debug: x}} # why
- <<: *first
  name: b
`))
	require.NoError(t, err)
	require.Len(t, groups, 2)
	for _, g := range groups {
		_, text, _ := strings.Cut(g.Text, "\n")
		require.Equal(t, "name: "+g.Name+"\nrules:\n  - {alert: A, expr: up, labels: {debug: x}} # why\nquery_offset: 30s\n", text)
	}
}

func TestHarmfulFieldsOfVmalertAreRejectedByName(t *testing.T) {
	for name, value := range map[string]string{
		"type": "graphite", "params": `{nocache: ["1"], extra_label: [env=dev]}`, "extra_filter_labels": "{env: dev}", "tenant": "0",
		"headers": "['X-Scope-OrgID: b']", "notifier_headers": "['X-Scope-OrgID: b']", "eval_offset": "0s",
	} {
		_, err := parseRequest("n", []byte("name: a\n"+name+": "+value), anyMemory)
		require.ErrorContains(t, err, `line 2: group "a": vmalert's field `+name+" cannot be obeyed")
	}
	for fields, want := range map[string]string{
		"eval_delay: 1m\nquery_offset: 2m": "differ", "eval_delay: soon": "line 2: eval_delay", "concurency: 2": "field concurency not found",
	} {
		_, err := parseRequest("n", []byte("name: a\n"+fields), anyMemory)
		require.ErrorContains(t, err, want)
	}
}
