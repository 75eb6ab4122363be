package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func testEnvironment(name string) (string, bool) {
	value, set := map[string]string{"POD": "q-0", "EMPTY": "", "BLANK": " \n", "YES": "true", "LINE": "a\n", "ODD": "*a: b # ${POD}", "NULL": "null", "PIN": "0123"}[name]
	return value, set
}

func TestVariablesAreExpanded(t *testing.T) {
	for written, want := range map[string]string{
		"/${POD}/${POD} # ${UNSET}": "/q-0/q-0",
		"'${POD:-x}'":               "q-0",
		"${UNSET:-a:1}${EMPTY:b}":   "a:1b",
		"${EMPTY:-}${UNSET:-}":      "",
		"${LINE}":                   "a",
		"${ODD}":                    "*a: b # ${POD}",
		"${NULL}":                   "null",
		"$${POD} $1 ${1} $":         "${POD} $1 ${1} $",
	} {
		c, err := LoadExpanded(write(t, "archive:\n  options_file: "+written), testEnvironment)
		require.NoError(t, err, written)
		require.Equal(t, want, c.Archive.OptionsFile, written)
	}
}

func TestVariablesInTheSectionAlerting(t *testing.T) {
	for _, name := range []string{"ODD", "NULL", "PIN"} {
		c, err := LoadExpanded(write(t, `
alerting:
  alertmanagers:
  - tls_config:
      insecure_skip_verify: ${YES}
    basic_auth:
      password: ${`+name+`}`), testEnvironment)
		require.NoError(t, err)
		alerting, err := c.Alertmanagers()
		require.NoError(t, err)
		client := alerting.AlertmanagerConfigs[0].HTTPClientConfig
		want, _ := testEnvironment(name)
		require.Equal(t, want, string(client.BasicAuth.Password))
		require.True(t, client.TLSConfig.InsecureSkipVerify)
	}
}

func TestNoVariableIsMisread(t *testing.T) {
	for content, want := range map[string]string{
		"data_dir: /${UNSET}":                 ":1: data_dir: the variable UNSET is not set",
		"cluster:\n join:\n - a:1\n - ${B}:1": ":4: cluster.join: the variable B is not set",
		"buckets:\n retention: ${EMPTY}":      ":2: buckets.retention: the variable EMPTY is empty",
		"cluster: {zone: ${POD}}":             ":1: has a variable between braces",
		"data_dir: /$POD":                     "invalid variable",
		"data_dir: /${POD":                    "invalid variable",
		"data_dir: /${ POD }":                 "invalid variable",
		"data_dir: /${UNSET:?needed}":         "invalid variable",
		"data_dir: /${UNSET:-${POD}}":         "invalid variable",
	} {
		_, err := LoadExpanded(write(t, content), testEnvironment)
		require.ErrorContains(t, err, want, content)
	}
}
