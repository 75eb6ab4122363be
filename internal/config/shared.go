package config

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	// ofAllNodes are settings and sections that must not depend on which node gets a request or a rule.
	ofAllNodes = []string{"alerting", "multi_tenancy.default_tenant", "multi_tenancy.enabled", "otlp", "query.lookback",
		"ruler.alertmanager_url", "ruler.external_labels", "ruler.tenant_label", "storage.compare_every"}
	// ofTheLeader are settings of which only the metadata leader's value counts.
	ofTheLeader = []string{"archive.every", "archive.keep", "cluster.replace_after", "storage.max_old_sets"}
)

// Shared returns the settings that must be equal on all nodes that return them, by their paths.
// Equal values have equal texts, however they were written. They may have secrets.
func (c *Config) Shared() map[string]string {
	paths := ofAllNodes
	if c.Cluster.HasRole("meta") {
		paths = slices.Concat(paths, ofTheLeader)
	}
	shared := make(map[string]string)
	for _, s := range settings(c) {
		if slices.Contains(paths, s.path) || slices.Contains(paths, s.section()) {
			shared[s.path] = s.canonical()
		}
	}
	return shared
}

// canonical returns the value without comments, and with lists in order.
func (s setting) canonical() string {
	text := s.value.String()
	if s.isList() {
		return strings.Join(slices.Sorted(slices.Values(Split(text))), ",")
	}
	var section map[string]any
	if _, ok := s.value.(sectionValue); ok && yaml.Unmarshal([]byte(text), &section) == nil {
		return fmt.Sprint(section) // sorts the keys
	}
	return text
}
