package config

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// emptyVariable is a variable in the file that is set, but empty. That may be on purpose, but
// Compose and Helm also pass the variables that they do not know as empty.
type emptyVariable struct{ name, setting, origin string }

// noteEmptyVariable returns the function that records the empty variables in a setting.
func (l *loader) noteEmptyVariable(file, path string) func(*yaml.Node, string) {
	return func(at *yaml.Node, name string) {
		l.empty = append(l.empty, emptyVariable{name: name, setting: path, origin: origin(file, at)})
	}
}

// override applies a flag. An empty flag may be an empty variable, so it gets a warning if it clears a
// value of the file, such as the archive. The zone is exempt: a pod gets an empty one on a machine
// without zones. No setting that guards access has a flag.
func (l *loader) override(o Override) {
	from, inFile := l.origins[o.Setting]
	clears := inFile && strings.TrimSpace(o.Value) == "" && l.find(o.Setting).value.String() != ""
	if clears && o.Setting != "cluster.zone" {
		l.noteDoubt(o.Origin, o.Setting, fmt.Errorf("is empty, so the value of %s does not apply; remove the flag or that line", from))
	}
	l.empty = slices.DeleteFunc(l.empty, func(v emptyVariable) bool { return v.setting == o.Setting })
	l.set(o.Origin, o.Setting, o.Value)
}

// checkEmptyVariables rejects the empty variables that do harm, and warns of the others. It must be
// called after all settings are read.
func (l *loader) checkEmptyVariables() {
	for _, v := range l.empty {
		advice := fmt.Sprintf("give it a value, or write ${%s:-} if it may be empty", v.name)
		if harm := l.harmOfEmptyVariable(v.setting); harm != "" {
			l.fail(v.origin, v.setting, fmt.Errorf("the variable %s is empty, which %s; %s", v.name, harm, advice))
		} else {
			l.noteDoubt(v.origin, v.setting, fmt.Errorf("the variable %s is empty; %s", v.name, advice))
		}
	}
}

// harmOfEmptyVariable says how an empty variable in a setting would open access or delete samples,
// or returns "". Only that is a reason to reject a file that a release has accepted.
func (l *loader) harmOfEmptyVariable(path string) string {
	if path == "buckets.retention" || path == "archive.keep" { // as in ${YEARS}30d
		return "may delete samples"
	}
	if len(Split(l.find(path).value.String())) > 0 { // a wrong path fails by itself
		return ""
	}
	switch path {
	case "access.tokens_file":
		if _, decided := l.origins["access.required"]; !decided {
			return "would turn authentication off"
		}
	case "http.web_config_file":
		return "would turn TLS and passwords off"
	case "peer.cert_file", "peer.key_file", "peer.ca_file":
		return "would turn TLS off"
	case "http.allowed_hosts":
		return "would allow all hosts"
	}
	return ""
}
