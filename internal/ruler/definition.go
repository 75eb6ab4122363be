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
}

// define parses a stored group. If that fails, it also returns a group with one rule that must not
// be evaluated. That rule shows the error, because Prometheus' API knows no health of groups and
// leaves out those without rules.
func define(g *metasvc.RuleGroup) (definition, error) {
	group, err := parseGroup(g.Text)
	if err != nil {
		group = rulefmt.RuleGroup{Name: g.Name, Rules: []rulefmt.Rule{{Record: g.Name, Expr: `"the rules of this group cannot be read"`}}}
		err = fmt.Errorf("its stored text is invalid, send it again: %w", err)
	}
	return definition{group, parserOf(group)}, err
}

// Load returns the group.
func (d *definition) Load(string, bool, model.ValidationScheme) (*rulefmt.RuleGroups, []error) {
	return &rulefmt.RuleGroups{Groups: []rulefmt.RuleGroup{d.group}}, nil
}

// Parse parses an expression of the group.
func (d *definition) Parse(expression string) (parser.Expr, error) {
	return d.parser.ParseExpr(expression)
}

// unevaluated returns a group for Prometheus' API whose state this node does not have.
func (r *Ruler) unevaluated(g *metasvc.RuleGroup, health rules.RuleHealth, why error) (list Groups) {
	d, err := define(g)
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
