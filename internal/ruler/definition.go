package ruler

import (
	"fmt"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/rules"

	"github.com/quorate/quorate/metasvc"
)

// definition is a parsed group. It is the rules.GroupLoader of the group's manager.
type definition struct {
	group  rulefmt.RuleGroup
	parser groupParser
	// bytes is the memory of the loaded group. It is 0 for a stand-in.
	bytes int64
}

// define parses a stored group. If that fails, it also returns the group's stand-in.
func define(g *metasvc.RuleGroup) (definition, error) {
	group, err := parseGroup(g.Text)
	if err != nil {
		return standIn(g), fmt.Errorf("its stored text is invalid, send it again: %w", err)
	}
	parser := parserOf(group)
	return definition{group, parser, heldBytes(g.Text, group, parser)}, nil
}

// standIn returns a group with one rule that must not be evaluated. That rule shows why a group is not
// loaded, because Prometheus' API knows no health of groups and leaves out those without rules.
func standIn(g *metasvc.RuleGroup) definition {
	group := rulefmt.RuleGroup{Name: g.Name, Rules: []rulefmt.Rule{{Record: g.Name, Expr: `"the rules of this group cannot be read"`}}}
	return definition{group: group, parser: parserOf(group)}
}

// Load returns the group.
func (d *definition) Load(string, bool, model.ValidationScheme) (*rulefmt.RuleGroups, []error) {
	return &rulefmt.RuleGroups{Groups: []rulefmt.RuleGroup{d.group}}, nil
}

// Parse parses an expression of the group.
func (d *definition) Parse(expression string) (parser.Expr, error) {
	return d.parser.ParseExpr(expression)
}

// unevaluated returns a group whose state this node does not have. Its expressions are only texts, since
// nothing counts its memory.
func (r *Ruler) unevaluated(g *metasvc.RuleGroup, health rules.RuleHealth, why error) (list Groups) {
	r.parsing.Lock()
	defer r.parsing.Unlock()
	d, err := define(g)
	d.parser.asTexts = true
	if err != nil {
		health, why = rules.HealthBad, notEvaluated(err)
	}
	manager := rules.NewManager(&rules.ManagerOptions{GroupLoader: &d, Metrics: r.unread, DefaultRuleQueryOffset: usualOffset})
	groups, _ := manager.LoadGroups(defaultInterval, labels.EmptyLabels(), "", nil, false, g.Namespace) // define has checked the expressions
	for _, group := range groups {
		setHealth(group, health, why)
		list = append(list, group)
	}
	return list
}
