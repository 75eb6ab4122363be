package ruler

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v3"
)

var (
	goType = regexp.MustCompile(` in type \S+`)
	// oddSpace matches what looks like spaces, but is none for YAML: in the indentation, or after a key.
	oddSpace   = regexp.MustCompile(`^[ -]*([\t\x{a0}]\s*\S|\w+:\x{a0})`)
	syntaxLine = regexp.MustCompile(`^yaml: (line \d+: )?`)
)

// explain returns an error of the YAML library in the user's words. It adds the first line with a
// fault from saving or pasting, for which the library names no line or no cause.
func explain(text []byte, err error) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if mistyped := (*yaml.TypeError)(nil); errors.As(err, &mistyped) {
		message = goType.ReplaceAllString(strings.Join(mistyped.Errors, "\n"), "")
	}
	if isUTF16(text) { // which the library reads
		return errors.New(message)
	}
	for i, line := range bytes.Split(text, []byte("\n")) {
		switch {
		case !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0:
			return fmt.Errorf("line %d is not UTF-8; save the file as UTF-8", i+1)
		case bytes.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }):
			return fmt.Errorf("line %d has a control character", i+1)
		case oddSpace.Match(line):
			return fmt.Errorf("%s (line %d has a tab or a no-break space where YAML needs a space)", message, i+1)
		case bytes.HasPrefix(line, []byte("```")):
			return fmt.Errorf("line %d is a code fence of Markdown; remove it", i+1)
		case i > 0 && bytes.HasPrefix(line, []byte("\ufeff")):
			return fmt.Errorf("line %d begins with a byte order mark; remove it", i+1)
		}
	}
	return errors.New(message)
}

func isUTF16(text []byte) bool {
	return bytes.HasPrefix(text, []byte{0xff, 0xfe}) || bytes.HasPrefix(text, []byte{0xfe, 0xff})
}

// locateSyntax corrects the line of a syntax error, by a binary search for the fewest lines that
// cause it. The library names the start of the enclosing block, and no line for an unknown anchor.
func locateSyntax(text []byte, err error) error {
	if isUTF16(text) || !bytes.Contains(text, []byte("\n")) {
		return err
	}
	lines := slices.Collect(bytes.Lines(text))
	line := sort.Search(len(lines), func(n int) bool {
		decoder := yaml.NewDecoder(bytes.NewReader(bytes.Join(lines[:n], nil)))
		for {
			if failed := decoder.Decode(new(yaml.Node)); failed != nil {
				return failed.Error() == err.Error() // these errors have no type
			}
		}
	})
	return fmt.Errorf("line %d: %s", line, syntaxLine.ReplaceAllString(err.Error(), ""))
}

// checkDurations returns the first invalid duration below a node with its line, which the error of
// the decoder lacks.
func checkDurations(n *yaml.Node) error {
	for _, name := range []string{"interval", "query_offset", "evaluation_delay", "eval_delay", "for", "keep_firing_for"} {
		if value := field(n, name); !isNull(value) && value.Kind == yaml.ScalarNode {
			if _, err := model.ParseDuration(value.Value); err != nil {
				return fmt.Errorf("line %d: %s: %w", value.Line, name, err)
			}
		}
	}
	if spec := field(n, "spec"); spec != nil {
		return checkDurations(spec)
	}
	for _, child := range slices.Concat(elements(n, "items"), elements(n, "groups"), elements(n, "rules")) {
		if err := checkDurations(child); err != nil {
			return err
		}
	}
	return nil
}
