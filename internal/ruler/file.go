package ruler

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/quorate/quorate/metasvc"
)

// fileMark begins the stored text of a group from a file. The quoted path follows. Earlier versions
// read it as a comment. No request can forge it, because encode never writes `---`.
const fileMark = "--- # from the file "

// ParseFile parses and checks a file of the rule directory. Documents that name no namespace get
// the given one. The texts of the groups record the path, for FileOf. The error names the line.
func ParseFile(path, namespace string, text []byte) ([]Group, error) {
	sections, err := readSections(text)
	if err != nil {
		return nil, err
	}
	if len(sections) == 0 && !bytes.Contains(text, []byte("#")) { // as after a failed `command >file`
		return nil, errors.New("the file is empty; delete it, or write `groups: []`")
	}
	for i, s := range sections {
		sections[i].namespace = cmp.Or(s.namespace, namespace)
	}
	groups, err := checkGroups(sections)
	for i, g := range groups {
		groups[i].Text = fileMark + strconv.QuoteToASCII(path) + "\n" + g.Text
		if size := len(groups[i].Text); size > metasvc.MaxRuleGroupBytes {
			return nil, fmt.Errorf("line %d: group %q has %d bytes, over the limit of %d", g.Line, g.Name, size, metasvc.MaxRuleGroupBytes)
		}
	}
	return groups, err
}

// FileOf returns the path of the file that a stored group is from. It is empty for a group of the API.
func FileOf(g metasvc.RuleText) string {
	rest, marked := strings.CutPrefix(g.Text, fileMark)
	if !marked {
		return ""
	}
	quoted, _, _ := strings.Cut(rest, "\n")
	path, _ := strconv.Unquote(quoted) // empty if that fails
	return path
}

// SameRules reports whether two groups differ only in comments and layout.
func SameRules(a, b metasvc.RuleText) bool {
	first, errFirst := parseGroup(a.Text)
	second, errSecond := parseGroup(b.Text)
	return errFirst == nil && errSecond == nil && reflect.DeepEqual(first, second)
}
