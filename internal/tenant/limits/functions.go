package limits

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// FunctionsLimit is the name of the limit for experimental PromQL functions.
const FunctionsLimit = "enabled_promql_experimental_functions"

// Functions are the names of the experimental PromQL functions that a tenant may use, or "all".
// Nil leaves it to the server's setting, while an empty list allows none.
type Functions []string

// Allow reports whether a function may be used. usual is the server's setting.
func (f Functions) Allow(name string, usual bool) bool {
	if f == nil {
		return usual
	}
	return slices.Contains(f, "all") || slices.Contains(f, name)
}

// UnmarshalYAML reads a list, or a text with commas as Mimir has it. It accepts unknown names,
// because other versions have other functions.
func (f *Functions) UnmarshalYAML(node *yaml.Node) error {
	texts := []string{node.Value}
	if node.Kind != yaml.ScalarNode {
		if err := node.Decode(&texts); err != nil {
			return err
		}
	}
	*f = append(Functions{}, strings.FieldsFunc(strings.Join(texts, ","), func(c rune) bool { return c == ',' || unicode.IsSpace(c) })...)
	for _, name := range *f {
		if !isSnakeCase(name) || slices.Contains([]string{"true", "yes", "on"}, name) {
			return errors.New("not the name of a function")
		}
	}
	return nil
}
