package problems

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestDifferentTokensFilesAreAProblem(t *testing.T) {
	n1, n2, p := metatest.Node("n1", 1), metatest.Node("n2", 1), picture(t)
	old := TokensFile{"a", p.Now.Add(-time.Hour)}
	for name, c := range map[string]struct {
		other TokensFile
		want  Level
	}{
		"the same tokens": {TokensFile{"a", p.Now}, ""},
		"a recent change": {TokensFile{"b", p.Now}, Mending},
		"an old change":   {TokensFile{"b", old.Since}, Attention},
		"no file":         {TokensFile{}, Attention},
	} {
		p.Reports = map[quorate.NodeID]Report{n1: {Tokens: old}, n2: {Tokens: c.other}}
		found, _ := Find(p)
		if got := byID(found)["tokens/differ"]; got.Level != c.want || c.want != "" && !strings.Contains(got.Effect, "(n1) and (n2)") {
			t.Errorf("%s: found %+v", name, got)
		}
	}
}
