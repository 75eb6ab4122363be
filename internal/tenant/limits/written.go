package limits

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/relabel"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/yamlfile"
)

// ambiguousNumber matches numbers that YAML reads in another way than people may mean them: 0100
// is octal, and 100.000 is a hundred.
var ambiguousNumber = regexp.MustCompile(`^(0[0-9]+|[1-9][0-9]{0,2}\.[0-9]{2}0)$`)

// jsonOf converts the value of a field as a user has written it. It returns "" for no value.
func jsonOf(field any, node *yaml.Node) (string, error) {
	node = yamlfile.Resolve(node)
	var value any
	err := node.Decode(&value)
	if err != nil {
		return "", fmt.Errorf("is not valid YAML: %w", err)
	}
	if value == nil {
		return "", nil
	}
	switch field.(type) {
	case *int, *float64:
		value = numberOf(value, node.Value)
	case *LabelSets, *BlockedQueries:
		value, err = verbatim{node}, checkTexts(node, false)
	case *[]*relabel.Config, *string, *[]string:
		value = verbatim{node}
	}
	if err != nil {
		return "", err
	}
	encoded, err := json.Marshal(value)
	if err != nil { // such as .nan, or a section with a key that is no text
		return "", fmt.Errorf("the value is not %s", kindOf(field))
	}
	return string(encoded), nil
}

// numberOf returns the number that a value means. Templates often put it into quotes.
func numberOf(value any, written string) any {
	if _, isText := value.(string); isText {
		if number, err := strconv.ParseFloat(written, 64); err == nil { // or else set says what the limit needs
			return number
		}
	}
	return value
}

// Misreading says why the value of a limit is hardly meant as it is read, or returns "". Encode must
// have accepted the value. It is no error, because 0.2.0 accepted it too.
func Misreading(o Override, written *yaml.Node) string {
	var err error
	written = yamlfile.Resolve(written)
	switch find(o.Name).field(new(Limits)).(type) {
	case *int, *float64:
		if ambiguousNumber.MatchString(written.Value) {
			err = fmt.Errorf("%s is read as %s: write it without leading zeros, separators of thousands and zeros after the point", written.Value, o.Value)
		}
	case *[]*relabel.Config:
		err = cmp.Or(checkRuleKeys(written), checkTexts(written, false))
	case *string, *[]string:
		err = checkTexts(written, true)
	}
	if err == nil {
		return ""
	}
	return o.Name + ": " + err.Error()
}

// MisreadingOfText is Misreading for a value that Parse has accepted.
func MisreadingOfText(o Override, written string) string {
	var document yaml.Node
	if yaml.Unmarshal([]byte(written), &document) != nil || len(document.Content) == 0 {
		return ""
	}
	return Misreading(o, document.Content[0])
}

// checkTexts finds texts without quotes that would match nothing by mistake. names means that
// they are names of labels.
func checkTexts(node *yaml.Node, names bool) error {
	node = yamlfile.Resolve(node)
	for i, child := range node.Content {
		sources := node.Kind == yaml.MappingNode && i%2 == 1 && node.Content[i-1].Value == "source_labels"
		if err := checkTexts(child, names || sources); err != nil {
			return err
		}
	}
	switch {
	case node.Style != 0:
	case strings.IndexAny(node.Value, "“”„‘’") == 0:
		return fmt.Errorf("%s has typographic quotes, which are part of the value for YAML; write plain ones", node.Value)
	case names && strings.ContainsAny(node.Value, " ,;"):
		return fmt.Errorf("%q is read as the name of one label; write a list as [a, b], or put such a name into quotes", node.Value)
	}
	return nil
}

// verbatim is a value whose texts keep their spelling. Without a type to decode into, YAML would
// turn the replacement 1.10 into 1.1, and the regex 007 into 7.
type verbatim struct{ node *yaml.Node }

// UnmarshalYAML keeps the node.
func (v *verbatim) UnmarshalYAML(node *yaml.Node) error {
	v.node = node
	return nil
}

// MarshalJSON encodes a scalar as a text, except for whole numbers and booleans in JSON's spelling.
func (v verbatim) MarshalJSON() ([]byte, error) {
	var value any
	switch {
	case v.node.Kind == yaml.MappingNode:
		value = new(map[string]*verbatim)
	case v.node.Kind == yaml.SequenceNode:
		value = new([]*verbatim)
	case (v.node.ShortTag() == "!!int" || v.node.ShortTag() == "!!bool") && json.Valid([]byte(v.node.Value)):
		return []byte(v.node.Value), nil
	default:
		return json.Marshal(v.node.Value)
	}
	if err := v.node.Decode(value); err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

// checkRuleKeys finds keys that relabelling ignores. A rule with sourceLabels for
// source_labels may drop every series.
func checkRuleKeys(rules *yaml.Node) error {
	var known []string
	for field := range reflect.TypeFor[relabel.Config]().Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); key != "-" {
			known = append(known, key)
		}
	}
	for i, rule := range rules.Content {
		if rules.Kind != yaml.SequenceNode || yamlfile.Resolve(rule).Kind != yaml.MappingNode {
			continue // set rejects other shapes
		}
		if err := checkKeys(rule, known); err != nil {
			return fmt.Errorf("rule %d: %w", i+1, err)
		}
	}
	return nil
}
