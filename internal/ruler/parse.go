package ruler

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/promql"
)

// ruleParser returns the parser for the expressions of rules. It knows the experimental functions.
// The tenant's limits decide about those when a group is stored, and at each evaluation.
func ruleParser() parser.Parser {
	options := promql.ParserOptions()
	options.EnableExperimentalFunctions = true
	return parser.NewParser(options)
}

// ruleGroup is a group of Prometheus or Mimir.
type ruleGroup struct {
	rulefmt.RuleGroup `yaml:",inline"`
	// EvaluationDelay is Mimir's former name for QueryOffset.
	EvaluationDelay *model.Duration `yaml:"evaluation_delay"`
}

// ruleFile is a rule file of Prometheus, or one element of its `groups`.
type ruleFile struct {
	// whole is false for one element.
	whole  bool
	groups []ruleGroup
	// trees has the YAML of each group.
	trees []*yaml.Node
}

// readRules reads a rule file or a group. It checks the names and types of fields only.
func readRules(text []byte) (ruleFile, error) {
	d, err := readDocument(text)
	if err != nil || d.tree == nil {
		return ruleFile{whole: true}, err
	}
	root := d.tree.Content[0]
	if root.Kind != yaml.MappingNode {
		return ruleFile{}, fmt.Errorf("line %d: a rule file begins with `groups:`, and a single group with `name:`", root.Line)
	}
	list := field(root, "groups")
	if list == nil && len(root.Content) > 0 {
		f := ruleFile{groups: make([]ruleGroup, 1), trees: []*yaml.Node{root}}
		root.HeadComment, root.FootComment = cmp.Or(root.HeadComment, d.tree.HeadComment), cmp.Or(root.FootComment, d.tree.FootComment)
		return f, d.decode(&f.groups[0])
	}
	var file wholeFile
	if err := d.decode(&file); err != nil || len(file.Groups) == 0 {
		return ruleFile{whole: true}, err
	}
	// The decoder leaves out the elements that are null, such as a lone dash.
	return ruleFile{whole: true, groups: file.Groups, trees: slices.DeleteFunc(slices.Clone(list.Content), isNull)}, nil
}

type wholeFile struct {
	Groups []ruleGroup `yaml:"groups"`
}

// check checks the groups as promtool does, and returns them as Prometheus has them.
func (f ruleFile) check() ([]rulefmt.RuleGroup, error) {
	var checked rulefmt.RuleGroups
	var positions struct {
		Groups []rulefmt.RuleGroupNode `yaml:"groups"`
	}
	for i, g := range f.groups {
		if delay := g.EvaluationDelay; delay != nil {
			if g.QueryOffset != nil && *g.QueryOffset != *delay {
				return nil, fmt.Errorf("group %q: evaluation_delay and query_offset differ", g.Name)
			}
			g.QueryOffset = delay
		}
		var position rulefmt.RuleGroupNode
		if err := f.trees[i].Decode(&position); err != nil {
			return nil, fmt.Errorf("group %q: %w", g.Name, err)
		}
		if len(position.Rules) != len(g.Rules) { // Validate would panic
			return nil, fmt.Errorf("group %q: it is not clear which of its fields `rules` counts", g.Name)
		}
		position.Line, position.Column = f.trees[i].Line, f.trees[i].Column
		checked.Groups, positions.Groups = append(checked.Groups, g.RuleGroup), append(positions.Groups, position)
	}
	return checked.Groups, errors.Join(checked.Validate(positions, model.UTF8Validation, ruleParser())...)
}

// parseRules parses and checks the body of a request: a whole rule file, or one group. It returns
// the groups by rising name, each as a text that needs no other. The error is of kind Invalid and
// names the line.
func parseRules(text []byte) (groups []metasvc.RuleText, whole bool, err error) {
	f, err := readRules(text)
	if err == nil {
		_, err = f.check()
	}
	if err == nil && len(f.groups) == 0 {
		err = checkMeantEmpty(text)
	}
	if err != nil {
		return nil, false, quorate.Errorf(quorate.Invalid, "rules: %w", err)
	}
	for i, g := range f.groups {
		text, err := encode(f.trees[i])
		if err != nil {
			return nil, false, quorate.Errorf(quorate.Invalid, "rule group %q: %w", g.Name, err)
		}
		groups = append(groups, metasvc.RuleText{Name: g.Name, Text: string(text)})
	}
	slices.SortFunc(groups, func(a, b metasvc.RuleText) int { return cmp.Compare(a.Name, b.Name) })
	return groups, f.whole, nil
}

// checkMeantEmpty rejects the texts without groups that come from mistakes with curl. They would
// remove all groups of the namespace.
func checkMeantEmpty(text []byte) error {
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return errors.New("the request has no body; to remove all groups of the namespace, send `groups: []`")
	case bytes.Contains(text, []byte("#")) && !bytes.ContainsAny(text, "\r\n"):
		return errors.New("the body is one line that ends in a comment; `curl -d` removes line breaks, use `--data-binary`")
	}
	return nil
}

// readStored reads the text of a stored group. Earlier versions have stored some that are no
// valid YAML, such as groups with an alias of an anchor in another group.
func readStored(text string) (ruleFile, error) {
	f, err := readRules([]byte(text))
	if err == nil && f.whole {
		err = errors.New("it is no rule group")
	}
	return f, err
}

// parseGroup parses and checks a stored group.
func parseGroup(text string) (rulefmt.RuleGroup, error) {
	f, err := readStored(text)
	if err != nil {
		return rulefmt.RuleGroup{}, err
	}
	groups, err := f.check()
	if err != nil {
		return rulefmt.RuleGroup{}, err
	}
	return groups[0], nil
}

// compareGroups orders groups by namespace and name.
func compareGroups(namespaceA, nameA, namespaceB, nameB string) int {
	return cmp.Or(cmp.Compare(namespaceA, namespaceB), cmp.Compare(nameA, nameB))
}
