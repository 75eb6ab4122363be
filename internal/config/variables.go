package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Environment looks up a variable, as os.LookupEnv does.
type Environment func(name string) (value string, set bool)

var (
	// dollar matches all that may be meant as a variable. That leaves $1 and ${1} to relabelling.
	dollar = regexp.MustCompile(`\$(\$|[A-Za-z_]|\{[^\d}][^}]*\}?)`)
	// variable matches ${NAME}, ${NAME:-default} and ${NAME:default}, but not the shell's :=, :? and :+.
	variable = regexp.MustCompile(`\$\{([A-Za-z_]\w*)(:-[^${}]*|:[^-=?+${}][^${}]*|:)?\}`)
)

// expandAll replaces the variables in all values below a node, and returns the first invalid value.
// It calls empty for each variable that is empty and has no default.
// It works on parsed YAML, so comments need no variables, and a value cannot add settings.
func (env Environment) expandAll(node *yaml.Node, empty func(at *yaml.Node, name string)) (invalid *yaml.Node, err error) {
	if env == nil {
		return nil, nil
	}
	for _, child := range node.Content {
		if invalid, err := env.expandAll(child, empty); err != nil {
			return invalid, err
		}
	}
	text, err := env.expand(node.Value, func(name string) { empty(node, name) })
	if err != nil {
		return node, err
	}
	if text != node.Value {
		node.Value, node.Tag = text, "" // it may be a number or a boolean now
		if node.ShortTag() == "!!null" {
			node.Tag = "!!str"
		}
	}
	return nil, nil
}

// unexpanded returns the first value below a node that has a variable, or nil. In two fields of a
// relabelling rule, ${name} is a group of its regular expression.
func unexpanded(node *yaml.Node) *yaml.Node {
	if variable.MatchString(node.Value) {
		return node
	}
	for i, child := range node.Content {
		isValue := node.Kind == yaml.MappingNode && i%2 == 1
		if isValue && slices.Contains([]string{"replacement", "target_label"}, node.Content[i-1].Value) {
			continue
		}
		if found := unexpanded(child); found != nil {
			return found
		}
	}
	return nil
}

// expand replaces the variables in a text. The error does not quote the text, which may be a secret.
func (env Environment) expand(text string, empty func(name string)) (_ string, err error) {
	text = dollar.ReplaceAllStringFunc(text, func(written string) string {
		value, invalid := env.valueOf(written, empty)
		err = cmp.Or(err, invalid)
		return value
	})
	return text, err
}

func (env Environment) valueOf(written string, empty func(name string)) (string, error) {
	if written == "$$" {
		return "$", nil
	}
	parts := variable.FindStringSubmatch(written)
	if parts == nil || parts[0] != written {
		return "", errors.New("has an invalid variable; write ${NAME}, ${NAME:-default}, or $$ for a dollar sign")
	}
	name, fallback := parts[1], parts[2]
	value, set := env(name)
	value = strings.TrimRight(value, "\r\n") // a Secret often has the line end of its file
	switch {
	case strings.TrimSpace(value) != "":
		return value, nil
	case fallback != "":
		return strings.TrimPrefix(fallback[1:], "-"), nil
	case set:
		empty(name)
		return value, nil
	}
	return "", fmt.Errorf("the variable %s is not set; set it, or write ${%[1]s:-default}", name)
}
