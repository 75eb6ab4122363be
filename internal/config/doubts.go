package config

import (
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Doubts lists the valid values that are hardly meant as they are read, each with its
// line or flag. They are no errors, because a server that has run with them must start again.
func (c *Config) Doubts() []string {
	return strings.FieldsFunc(c.doubts, func(r rune) bool { return r == '\n' })
}

// noteDoubts looks at all values below the node of a setting that has been read.
func (l *loader) noteDoubts(file string, s *setting, node *yaml.Node) {
	if err := l.doubt(s, node); err != nil {
		l.noteDoubt(origin(file, node), s.path, err)
	}
	for i, child := range node.Content {
		if node.Kind != yaml.MappingNode || i%2 == 0 || !hasGroups(node.Content[i-1].Value) {
			l.noteDoubts(file, s, child)
		}
	}
}

func (l *loader) noteDoubt(from, path string, err error) {
	doubt := &Error{Origin: from, Setting: path, Err: err}
	l.config.doubts += doubt.Error() + "\n"
}

// hasGroups reports whether ${name} in a field of a relabelling rule is a group of its regular expression.
func hasGroups(field string) bool { return field == "replacement" || field == "target_label" }

// doubt never quotes the value, which may be a secret.
func (l *loader) doubt(s *setting, node *yaml.Node) error {
	_, isSection := s.value.(sectionValue)
	switch {
	case l.env == nil && variable.MatchString(node.Value):
		return errors.New("has a variable, which is not expanded without --config.expand-env")
	case node.Style == 0 && strings.IndexAny(node.Value, "“”„‘’«") == 0:
		return errors.New(`has typographic quotes, which are part of the value; write " instead`)
	case !isSection && strings.Contains(node.Value, "\n") && strings.Contains(s.value.String(), "\n"):
		return fmt.Errorf("has a line break, which is part of the %s; write it on one line", s.value.kind())
	}
	return nil
}
