package limits

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/yamlfile"
)

// decodeEntries reads a limit that is a list of at most maxEntries sections.
func decodeEntries[E any](list *yaml.Node, maxEntries int, decode func(*E, *yaml.Node) error) ([]*E, error) {
	var nodes []yaml.Node
	if err := list.Decode(&nodes); err != nil {
		return nil, err
	}
	if len(nodes) > maxEntries {
		return nil, fmt.Errorf("it has %d entries, and the maximum is %d", len(nodes), maxEntries)
	}
	entries := make([]*E, len(nodes))
	for i := range nodes {
		entries[i] = new(E)
		if err := decode(entries[i], &nodes[i]); err != nil {
			if _, hasLine := errors.AsType[*LineError](err); !hasLine {
				err = &LineError{nodes[i].Line, err}
			}
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
	}
	return entries, nil
}

// decodeSection rejects unknown keys. With a misspelt one, an entry would apply to more than it should.
func decodeSection(section *yaml.Node, to any, keys ...string) error {
	if err := checkKeys(section, keys); err != nil {
		return err
	}
	return section.Decode(to)
}

// checkKeys rejects unknown and repeated keys.
func checkKeys(section *yaml.Node, known []string) error {
	switch _, err := yamlfile.Entries(section, known...); {
	case err == nil:
		return nil
	case err.Key != "" && !slices.Contains(known, err.Key):
		return &LineError{err.Line, fmt.Errorf("%q is not a key; known are %s", err.Key, strings.Join(known, ", "))}
	default:
		return &LineError{err.Line, errors.New(err.Reason)}
	}
}
