package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// slip is a fault of a line that comes from saving or pasting it.
type slip struct {
	line *regexp.Regexp
	says string
}

var (
	// silentSlips become part of a key or a value.
	silentSlips = []slip{
		{regexp.MustCompile(`^[^#"']*\x{a0}`), "has a no-break space, as texts from web pages do; write a plain space, or put a value that needs it into quotes"},
		{regexp.MustCompile(`^[^#"']*[\x{200b}\x{feff}]`), "has an invisible character (a zero-width space or a byte order mark); type the line again"},
	}
	// fatalSlips are errors for which the library names no cause, and no line or another one.
	fatalSlips = []slip{
		{regexp.MustCompile(`[\x00\x{fffd}]`), "is not UTF-8; save the file as UTF-8"}, // an invalid byte matches as U+FFFD
		{regexp.MustCompile(`[\x01-\x08\x0e-\x1f]`), "has a control character"},
		{regexp.MustCompile(`^ *\t\s*\S`), "the line begins with a tab; YAML is indented with spaces"},
		{regexp.MustCompile("^```"), "is a code fence of Markdown; remove it"},
		{regexp.MustCompile(`^[^#"']*\s[{\[][^#"']*\$\{`), "has a variable between braces or brackets; put the value into quotes"},
	}
)

// Document parses a YAML file that is one document, in UTF-8 or in UTF-16 with a byte order mark.
// It returns nil for a file with only comments. The error names the file and, as far as it is
// known, the line.
func Document(name string, content []byte) (root *yaml.Node, err error) {
	if content, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), content); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := firstSlip(name, content, silentSlips); err != nil {
		return nil, err
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(content)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, cmp.Or(firstSlip(name, content, fatalSlips), fmt.Errorf("%s: %w", name, err))
		case document.Content[0].ShortTag() == "!!null": // as after a last ---
		case root != nil:
			return nil, fmt.Errorf("%s:%d: a second YAML document; the file must be one", name, document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// firstSlip returns the error of the first line that has one of the slips, or nil.
func firstSlip(name string, content []byte, slips []slip) error {
	number := 0
	for line := range bytes.Lines(content) {
		number++
		for _, s := range slips {
			if s.line.Match(line) {
				return fmt.Errorf("%s:%d: %s", name, number, s.says)
			}
		}
	}
	return nil
}
