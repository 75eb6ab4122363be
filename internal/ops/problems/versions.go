package problems

import "slices"

// fileVersions has the names of nodes by the digest of their file or setting.
type fileVersions map[string][]string

// groups lists the nodes of each version, as in "n1" and "n2 and n3". The note follows those without a digest.
func (v fileVersions) groups(note string) []string {
	var groups []string
	for digest, nodes := range v {
		text := and(nodes)
		if digest == "" {
			text += note
		}
		groups = append(groups, text)
	}
	slices.Sort(groups)
	return groups
}
