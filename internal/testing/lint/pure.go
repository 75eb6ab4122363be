package lint

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
)

// pure lists the packages that are functions of their input alone.
var pure = []string{"metasvc/clusterstate"}

// impure lists the imports that such a package does without, and impureTime what it
// does not use of the package time.
var (
	impure     = regexp.MustCompile(`^(context|sync|os|net|io|log|syscall|runtime|math/rand|crypto/rand)(/|$)`)
	impureTime = []string{"Now", "Since", "Until", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}
)

// Pure checks that the pure packages read no clock, wait for nothing, start no
// goroutine and do no I/O. Their tests may.
func Pure(t *Tree) []Problem {
	var problems []Problem
	for _, f := range t.Go {
		if f.Test || !slices.Contains(pure, f.Dir) {
			continue
		}
		for _, spec := range f.Syntax.Imports {
			if imported := importPath(spec.Path.Value); impure.MatchString(imported) {
				problems = append(problems, Problem{f.Path, t.line(spec.Pos()), fmt.Sprintf(
					"imports %s, and %s is pure; do that in the package that calls it", imported, f.Dir)})
			}
		}
		clock := importName(f, "time")
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			what := ""
			switch n := n.(type) {
			case *ast.GoStmt:
				what = "a goroutine"
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && clock != "" && x.Name == clock && slices.Contains(impureTime, n.Sel.Name) {
					what = "time." + n.Sel.Name
				}
			}
			if what != "" {
				problems = append(problems, Problem{f.Path, t.line(n.Pos()), fmt.Sprintf(
					"%s, and %s is pure; take the time as an argument, and wait in the package that calls it", what, f.Dir)})
			}
			return true
		})
	}
	return problems
}

// importName returns the name under which a file uses an import, "" if it does
// not import it. It serves only packages named as the end of their path.
func importName(f GoFile, imported string) string {
	for _, spec := range f.Syntax.Imports {
		if importPath(spec.Path.Value) != imported {
			continue
		}
		if spec.Name != nil {
			return spec.Name.Name
		}
		return imported
	}
	return ""
}
