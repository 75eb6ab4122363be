package lint

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// importsPage has the table of permitted imports.
	importsPage = "internal/testing/lint/IMPORTS.md"
	// rootName is how the table writes the root package.
	rootName = "quorate"
	// everyPackage is the row whose permissions all packages have.
	everyPackage = "every package"
)

// importsHeader begins the table.
var importsHeader = []string{"package", "may import"}

// permissions are the project's packages that one package may import.
type permissions struct {
	// imports are open to any file, testImports only to test files.
	imports, testImports []string
}

// Imports checks every import inside the project against the table of IMPORTS.md. A package
// without a row may import only what the row "every package" lists. The root package may import
// only the standard library.
func Imports(t *Tree) []Problem {
	var problems []Problem
	permitted := map[string]permissions{}
	for _, row := range table(t.Pages[importsPage], importsHeader) {
		name := strings.Trim(row.cells[0], "`* ")
		if _, twice := permitted[name]; twice {
			problems = append(problems, Problem{importsPage, row.line, fmt.Sprintf("lists %s twice; merge the rows", name)})
		}
		open, tests, _ := strings.Cut(row.cells[1], "tests:")
		permitted[name] = permissions{imports: quoted(open), testImports: quoted(tests)}
		if name != everyPackage && !t.Dirs[name] {
			problems = append(problems, Problem{importsPage, row.line, fmt.Sprintf("lists %s, which is no directory; remove the row", name)})
		}
	}
	for _, f := range t.Go {
		problems = append(problems, t.edges(f, permitted)...)
	}
	return problems
}

func (t *Tree) edges(f GoFile, permitted map[string]permissions) []Problem {
	from := packageName(f.Dir)
	own, all := permitted[from], permitted[everyPackage]
	allowed := slices.Concat(own.imports, all.imports)
	if f.Test {
		// A package's own external tests import the package itself.
		allowed = slices.Concat(allowed, own.testImports, all.testImports, []string{from})
	}
	var problems []Problem
	for _, spec := range f.Syntax.Imports {
		imported := importPath(spec.Path.Value)
		to, inside := t.projectPackage(imported)
		switch {
		case from == rootName && !f.Test && strings.Contains(firstElement(imported), "."):
			problems = append(problems, Problem{f.Path, t.line(spec.Pos()), fmt.Sprintf(
				"the root package imports %s, but only the standard library is allowed there; define the noun here and the behaviour in another package", imported)})
		case inside && !slices.Contains(allowed, to):
			remedy := "declare the small interface you need here and let internal/node wire it"
			if f.Test {
				remedy = "write the fake you need by hand, or list the import after \"tests:\" in the row of " + from
			}
			problems = append(problems, Problem{f.Path, t.line(spec.Pos()), fmt.Sprintf(
				"%s imports %s, which %s does not allow; %s", from, to, importsPage, remedy)})
		}
	}
	return problems
}

// projectPackage turns an import path into the name that the table uses.
func (t *Tree) projectPackage(imported string) (name string, inside bool) {
	if imported == t.Module {
		return rootName, true
	}
	return strings.CutPrefix(imported, t.Module+"/")
}

func packageName(dir string) string {
	if dir == "." {
		return rootName
	}
	return path.Clean(dir)
}

func importPath(literal string) string {
	p, err := strconv.Unquote(literal)
	if err != nil {
		return literal // the parser accepts nothing that cannot be unquoted
	}
	return p
}

func firstElement(imported string) string {
	first, _, _ := strings.Cut(imported, "/")
	return first
}

// tableRow is one row of a Markdown table below its header.
type tableRow struct {
	line  int
	cells []string
}

// table returns the rows of the first Markdown table with the given header.
func table(doc string, header []string) []tableRow {
	var rows []tableRow
	inside := false
	n := 0
	for text := range strings.Lines(doc) {
		n++
		cells := cellsOf(text)
		switch {
		case !inside:
			inside = slices.Equal(cells, header)
		case len(cells) != len(header):
			return rows
		case strings.Trim(strings.Join(cells, ""), "-: ") != "":
			rows = append(rows, tableRow{line: n, cells: cells})
		}
	}
	return rows
}

func cellsOf(line string) []string {
	line = strings.TrimSpace(line)
	if !strings.HasPrefix(line, "|") || !strings.HasSuffix(line, "|") || len(line) < 2 {
		return nil
	}
	cells := strings.Split(line[1:len(line)-1], "|")
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	return cells
}

var backquoted = regexp.MustCompile("`([^`]+)`")

func quoted(cell string) []string {
	var names []string
	for _, m := range backquoted.FindAllStringSubmatch(cell, -1) {
		names = append(names, m[1])
	}
	return names
}
