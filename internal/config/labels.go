package config

import (
	"fmt"
	"strings"

	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/yamlfile"
)

// labelsValue is a list of `name=value`. In a file it may also be a YAML mapping, as in Prometheus.
type labelsValue struct{ textValue }

// ParseLabels parses labels in the form `name=value,name=value`. The error names the invalid one.
func ParseLabels(list string) (map[string]string, error) {
	labels := make(map[string]string)
	for _, pair := range Split(list) {
		name, value, _ := strings.Cut(pair, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch {
		case value == "" || !model.LabelValue(value).IsValid():
			return nil, fmt.Errorf("label %q has no value in UTF-8", name)
		case !model.UTF8Validation.IsValidLabelName(name) || strings.HasPrefix(name, model.ReservedLabelPrefix):
			return nil, fmt.Errorf("%q is no name for a label", name)
		case strings.Contains(value, "${"):
			return nil, fmt.Errorf("label %q has a variable, which is not expanded", name)
		case labels[name] != "":
			return nil, fmt.Errorf("label %q is set twice", name)
		}
		labels[name] = value
	}
	return labels, nil
}

func checkLabels(list string) error {
	_, err := ParseLabels(list)
	return err
}

// labelList writes a YAML mapping in the form that ParseLabels reads.
func labelList(mapping *yaml.Node) (string, error) {
	entries, err := yamlfile.Entries(mapping)
	if err != nil {
		return "", err
	}
	var pairs []string
	for _, e := range entries {
		name, value := e.Name, e.Value
		if value.Kind != yaml.ScalarNode || yamlfile.IsNull(value) || strings.ContainsAny(name, ",=") || strings.Contains(value.Value, ",") {
			return "", fmt.Errorf("label %q wants one value, without commas", name)
		}
		pairs = append(pairs, name+"="+value.Value)
	}
	return strings.Join(pairs, ","), nil
}
