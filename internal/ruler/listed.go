package ruler

import (
	"net/http"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/metasvc"
)

// listed returns a group for the answer to a request, with its comments. A group that cannot
// be read is listed without rules, so that clients can read the others, and replace this one.
func listed(r *http.Request, g *metasvc.RuleGroup) *yaml.Node {
	stored, err := readStored(g.Text)
	if err != nil {
		name := scalar("name")
		name.HeadComment = commented("This group is not evaluated: " + err.Error() + "\nSend it again. Its stored text is:\n" + g.Text)
		return mapping(name, scalar(g.Name), scalar("rules"), sequence())
	}
	if r.URL.Query().Has("subtype") { // Grafana passes this parameter of its own API on
		return forGrafana(stored.tree)
	}
	return stored.tree
}

func commented(text string) string {
	return "# " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n# ")
}

// forGrafana returns a group that means the same, in a form that Grafana reads. Its labels are
// moved into its rules: one unknown field makes Grafana reject the whole answer (yamlExtractor in
// pkg/services/ngalert/api), and it knows `labels` of groups only since grafana/grafana#115850.
// `rules` is a list, since Grafana's pages do not expect null.
func forGrafana(group *yaml.Node) *yaml.Node {
	list := sequence()
	list.Content = elements(group, "rules")
	if shared := field(group, "labels"); !isNull(shared) {
		for i, rule := range list.Content {
			all := mapping()
			if own := field(rule, "labels"); own != nil {
				inherit(all, own)
			}
			inherit(all, shared)
			list.Content[i] = mapping(append(without(rule, "labels"), scalar("labels"), all)...)
		}
	}
	return mapping(append(without(group, "labels", "rules"), scalar("rules"), list)...)
}

// without returns the keys and values of a mapping, except those of some fields.
func without(n *yaml.Node, names ...string) (rest []*yaml.Node) {
	for pair := range slices.Chunk(n.Content, 2) {
		if !slices.Contains(names, pair[0].Value) {
			rest = append(rest, pair...)
		}
	}
	return rest
}
