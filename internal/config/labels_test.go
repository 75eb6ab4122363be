package config

import (
	"maps"
	"strings"
	"testing"
)

func TestExternalLabelsAreAMappingOrAList(t *testing.T) {
	want := map[string]string{"cluster": "eu=1", "replica": "0"}
	for _, text := range []string{"{cluster: eu=1, replica: 0}", "[cluster=eu=1, replica=0]", "cluster=eu=1, replica = 0"} {
		c, err := Load(write(t, "ruler:\n  external_labels: "+text))
		if got, _ := ParseLabels(c.Ruler.ExternalLabels); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"{a: 'b,c=d'}":   `label "a" wants one value, without commas`,
		"{a: [b]}":       `label "a" wants one value`,
		"{a: '${HOST}'}": "not expanded",
		"a":              `label "a" has no value`,
		"a=1,a=2":        "set twice",
		"__name__=a":     "no name for a label",
	} {
		if _, err := Load(write(t, "ruler:\n  external_labels: "+text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
