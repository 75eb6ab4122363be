package store

import (
	"bytes"
	"os"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/yamlfile"
)

// maxAliasBytes is how much text the aliases of an options file may stand for.
const maxAliasBytes = 1 << 20

// RepeatsOption reports whether an options file sets a field twice. The last value counts, as in 0.3.0.
func RepeatsOption(file string) bool {
	text, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	_, repeats := withoutRepeats(text)
	return repeats
}

// withoutRepeats returns a text with only the last of each repeated key, and whether it had any. The
// decoder would merge a repeated section, so that an earlier `insecure: true` stayed in force.
func withoutRepeats(text []byte) (_ []byte, repeats bool) {
	documents, invalid := yamlfile.Documents(text, maxAliasBytes)
	if invalid != nil || !dropRepeats(&yaml.Node{Content: documents}) {
		return text, false
	}
	var written [][]byte
	for _, document := range documents {
		one, err := yaml.Marshal(yamlfile.Detach(document)) // an anchor may have been dropped
		if err != nil {
			return text, true // which the decoder rejects
		}
		written = append(written, one)
	}
	return bytes.Join(written, []byte("---\n")), true
}

// dropRepeats removes the entries below a node whose key comes again, and reports whether there were any.
func dropRepeats(n *yaml.Node) (dropped bool) {
	for _, child := range n.Content {
		dropped = dropRepeats(child) || dropped
	}
	if n.Kind != yaml.MappingNode {
		return dropped
	}
	var pairs [][]*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		pairs = append(slices.DeleteFunc(pairs, func(earlier []*yaml.Node) bool { return earlier[0].Value == pair[0].Value }), pair)
	}
	dropped = dropped || 2*len(pairs) < len(n.Content)
	n.Content = slices.Concat(pairs...)
	return dropped
}
