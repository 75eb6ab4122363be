package lint

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const indexPage = "docs/README.md"

// Index checks that docs/README.md links every page below docs, so that a reader can find it.
func Index(t *Tree) []Problem {
	linked := map[string]bool{indexPage: true}
	for _, link := range relativeLink.FindAllStringSubmatch(t.Pages[indexPage], -1) {
		linked[path.Join("docs", link[1])] = true
	}
	var problems []Problem
	for _, page := range slices.Sorted(maps.Keys(t.Pages)) {
		if strings.HasPrefix(page, "docs/") && !linked[page] {
			problems = append(problems, Problem{Path: indexPage, What: fmt.Sprintf("has no link to %s; add the page to one of its tables", page)})
		}
	}
	return problems
}
