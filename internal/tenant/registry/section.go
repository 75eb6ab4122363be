package registry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// parser reads the parts of a file and collects their errors. Each error has the file, the
// line, the path of the key, and the rule.
type parser struct {
	name string // of the file
	// keys has the lines of keys, by their paths. A section or list begins on a later line.
	keys map[string]int
	errs []error
	// ignored are the names of Mimir's limits that have no effect here.
	ignored []string
}

func (p *parser) fail(node *yaml.Node, at string, err error) {
	line := node.Line
	if node.Kind == yaml.MappingNode || node.Kind == yaml.SequenceNode {
		line = cmp.Or(p.keys[at], line)
	}
	if at != "" {
		at += ": "
	}
	p.errs = append(p.errs, fmt.Errorf("%s:%d: %s%w", p.name, line, at, err))
}

// section returns the values of a section by their keys. Anchors and merge keys (<<) are
// resolved. An empty section is nil, but {} is not.
func (p *parser) section(at string, node *yaml.Node) map[string]yaml.Node {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	if isNull(node) {
		return nil
	}
	if node.Kind != yaml.MappingNode {
		p.fail(node, at, errors.New("is not a list of `name: value` lines"))
		return nil
	}
	lines := make(map[string]int)
	for i := 0; i < len(node.Content); i += 2 {
		key := node.Content[i]
		if key.Kind != yaml.ScalarNode {
			p.fail(key, at, errors.New("has a key that is a list or a section"))
			return nil
		}
		if first, twice := lines[key.Value]; twice {
			p.fail(key, at, fmt.Errorf("%q is there twice, first on line %d", key.Value, first))
			return nil
		}
		if isNull(key) {
			key.Tag = "!!str" // Decode would leave out a tenant named null
		}
		lines[key.Value] = key.Line
		p.keys[strings.TrimPrefix(at+"."+key.Value, ".")] = key.Line
	}
	var values map[string]yaml.Node
	if err := node.Decode(&values); err != nil { // a merge key with something else than a section
		p.fail(node, at, err)
	}
	return values
}

func isNull(node *yaml.Node) bool {
	return node.Kind == yaml.ScalarNode && node.ShortTag() == "!!null"
}

// text returns a single value as it is written.
func (p *parser) text(at string, node *yaml.Node) string {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	switch {
	case node.Kind != yaml.ScalarNode:
		p.fail(node, at, errors.New("is a list or a section, and must be one value"))
	case !isNull(node):
		return node.Value
	}
	return ""
}

// unknown reports a key that a section cannot have.
func (p *parser) unknown(node *yaml.Node, at string, known ...string) {
	p.fail(node, at, fmt.Errorf("is not a key of this section; known are %s", strings.Join(known, ", ")))
}

func (p *parser) tenant(at string, node *yaml.Node, name string) {
	if err := quorate.ValidateTenantName(name); err != nil {
		p.fail(node, at, err)
	}
}

// retention returns a duration as it is written.
func (p *parser) retention(at string, node *yaml.Node) string {
	text := p.text(at, node)
	if text != "" {
		if _, err := config.ParseDuration(text); err != nil {
			p.fail(node, at, err)
		}
	}
	return text
}

// limits reads a section of limits, except those that are foreign. An empty list is not nil,
// because it removes all.
func (p *parser) limits(at string, values map[string]yaml.Node, foreign func(name string) bool) []limits.Override {
	if values == nil {
		return nil
	}
	list := []limits.Override{}
	for name, node := range sorted(values) {
		if foreign(name) {
			p.ignore(at, node, name)
			continue
		}
		o, err := limits.Encode(name, node)
		switch {
		case err != nil:
			p.fail(node, at, err)
		case o.Value != "":
			list = append(list, o)
		}
	}
	return list
}

// ignore notes a limit without effect. It refuses a section with limits, which is rather a tenant
// that is indented too far.
func (p *parser) ignore(at string, node *yaml.Node, name string) {
	var below map[string]yaml.Node
	_ = node.Decode(&below) // stays empty for other values
	for inner := range sorted(below) {
		if inner == limits.Retention || slices.Contains(limits.Names(), inner) {
			p.fail(node, at+"."+name, fmt.Errorf("is not a limit, but has the limit %s; check the indentation", inner))
			return
		}
	}
	p.ignored = append(p.ignored, name)
}
