package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRuleFilesThatAreNotInEffect(t *testing.T) {
	s := newStory(t)
	old := s.Now.Add(-time.Hour)
	applied := RuleFiles{Digest: "1", Since: old}
	changed := RuleFiles{Digest: "2", Pending: []string{"a.yml"}, Since: s.Now}
	stuck := RuleFiles{Digest: "2", Pending: []string{"a.yml"}, Since: old}
	invalid := RuleFiles{Digest: "2", Faults: map[string]string{"a.yml": "line 3"}, Since: old}
	many := RuleFiles{Digest: "2", Faults: map[string]string{"a": "", "b": "", "c": "", "d": "", "e": "", "f": "", "g": ""}}
	for name, c := range map[string]struct {
		nodes [3]RuleFiles
		count int
		// level and says are those of the last problem.
		level Level
		says  string
	}{
		"no directory":          {},
		"all applied":           {nodes: [3]RuleFiles{applied, applied, applied}},
		"a restart":             {[3]RuleFiles{applied, applied, {Reading: true, Since: s.Now}}, 1, Mending, "not in effect yet"},
		"a change on its way":   {[3]RuleFiles{applied, changed, applied}, 1, Mending, "on: n1 and n3; n2."},
		"a node stays behind":   {[3]RuleFiles{{Digest: "1", Since: s.Now}, applied, stuck}, 1, Attention, "a.yml on n3"},
		"a node has none":       {[3]RuleFiles{{}, applied, applied}, 1, Attention, "n1 (no ruler.directory); n2 and n3"},
		"nobody stores them":    {[3]RuleFiles{stuck, stuck, stuck}, 1, Attention, "not in effect yet"},
		"invalid on all":        {[3]RuleFiles{invalid, invalid, invalid}, 1, Attention, "n1 says: line 3"},
		"the leader rejects it": {[3]RuleFiles{stuck, invalid, stuck}, 1, Attention, "n2 says: line 3"},
		"many are invalid":      {[3]RuleFiles{many, many, many}, 6, Attention, "not in effect: 2"},
	} {
		for i, files := range c.nodes {
			s.Reports[node(fmt.Sprint("n", i+1))] = Report{RuleFiles: files}
		}
		found, _ := Find(s.Picture)
		found = slices.DeleteFunc(found, func(p Problem) bool { return !strings.HasPrefix(p.ID, "rulefiles/") })
		if last := c.count - 1; len(found) != c.count || last >= 0 && (found[last].Level != c.level || !strings.Contains(fmt.Sprint(found[last]), c.says)) {
			t.Errorf("%s: found %+v", name, found)
		}
	}
}
