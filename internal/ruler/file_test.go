package ruler

import (
	"net/http"
	"reflect"
	"testing"

	"github.com/prometheus/prometheus/model/rulefmt"
)

func TestAFileOfTheDirectoryMeansWhatItMeansToPrometheus(t *testing.T) {
	const path = "acme/Küche\n.yml"
	for name, text := range acceptedFiles() {
		groups, err := ParseFile(path, "n", []byte(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []rulefmt.RuleGroup
		for _, g := range groups {
			read, err := parseGroup(g.Text)
			if err != nil || FileOf(g.RuleText) != path {
				t.Fatalf("%s: %q is from %q: %v", name, g.Text, FileOf(g.RuleText), err)
			}
			got = append(got, read)
		}
		if want, _ := asPrometheus(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v\nwant %#v", name, got, want)
		}
	}
}

// The directory would remove such a copy, since its file does not have it.
func TestACopyByTheAPIIsFromNoFile(t *testing.T) {
	groups, err := ParseFile("a.yml", "n", []byte(annotated("x")))
	if err != nil {
		t.Fatal(err)
	}
	var m storedGroups
	m.texts = append(m.texts, groups[0].RuleText)
	for _, text := range []string{groups[0].Text, m.request(t, http.MethodGet, "/n/g").Body.String()} {
		commands, err := parseRequest("other", []byte(text), anyMemory)
		if err != nil || FileOf(commands[0].Groups[0]) != "" || !SameRules(commands[0].Groups[0], groups[0].RuleText) {
			t.Errorf("%q is stored as %+v: %v", text, commands, err)
		}
	}
}
