package lint

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// relativeLink has the file and the anchor of a link. Either may be empty.
	relativeLink = regexp.MustCompile(`\]\(([\w./-]*)(?:#([\w-]+))?\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)`)
	// notInAnchor is what GitHub drops from a heading.
	notInAnchor = regexp.MustCompile(`[^\w -]`)
)

// Links checks that each relative link of a Markdown file leads to a file, and to a heading if it
// names one.
func Links(t *Tree) []Problem {
	var problems []Problem
	for _, page := range slices.Sorted(maps.Keys(t.Pages)) {
		for i, line := range strings.Split(t.Pages[page], "\n") {
			for _, link := range relativeLink.FindAllStringSubmatch(line, -1) {
				to, anchor := page, link[2]
				if link[1] != "" {
					to = path.Join(path.Dir(page), link[1])
				}
				if _, err := fs.Stat(t.files, to); err != nil {
					problems = append(problems, Problem{page, i + 1, fmt.Sprintf("links to %s, which does not exist", to)})
				} else if anchor != "" && !hasAnchor(t.Pages[to], anchor) {
					problems = append(problems, Problem{page, i + 1, fmt.Sprintf("links to #%s, which is no heading of %s", anchor, to)})
				}
			}
		}
	}
	return problems
}

func hasAnchor(page, anchor string) bool {
	return slices.ContainsFunc(heading.FindAllStringSubmatch(page, -1), func(h []string) bool {
		return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor
	})
}
