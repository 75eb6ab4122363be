//go:build !race

// The race detector has nothing to find here, and go list would compile all packages again.

package goapi

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	module = "github.com/quorate/quorate"
	// releasedNames keeps new names out of released.txt, where they would need no reason.
	releasedNames = 2862
)

func TestThePublicAPIIsAsListed(t *testing.T) {
	listed := readList(t, "released.txt")
	if len(listed) != releasedNames {
		t.Errorf("released.txt has %d names instead of %d; new names go into added.txt", len(listed), releasedNames)
	}
	listed = append(listed, readList(t, "added.txt")...)
	var found []string
	for _, pkg := range publicPackages(t) {
		found = append(found, describe(pkg)...)
	}
	if lines := without(listed, found); lines != "" {
		t.Errorf("These names are gone or have another type, which breaks users' programs:\n%s", lines)
	}
	if lines := without(found, listed); lines != "" {
		t.Errorf("These names are new. Unexport them, move them below internal, or list them in added.txt with a reason:\n%s", lines)
	}
}

func TestEveryKindOfNameIsDescribed(t *testing.T) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", `package p
		const C, c = 1, 2
		var V func(name string)
		func F(a int, b ...string) (err error)
		type A = S
		type H = hidden
		type I interface{ M(n int) }
		type S struct{ hidden; X, x hidden }
		type hidden struct{ Y int }
		func (*hidden) M()`, 0)
	require.NoError(t, err)
	pkg, err := (&types.Config{IgnoreFuncBodies: true}).Check(module+"/p", files, []*ast.File{file}, nil)
	require.NoError(t, err)
	require.Equal(t, []string{
		"p.A = p.S", "p.C const untyped int", "p.F func(int, ...string) error",
		"p.H struct", "p.H.Y field int", "p.H.M func()", "p.I interface{M}", "p.I.M func(int)",
		"p.S struct", "p.S.Y field int", "p.S.X field", "p.S.M func()", "p.V var func(string)",
	}, describe(pkg))
}

// readList returns the names of a file, whose groups must each begin with a comment.
func readList(t *testing.T, file string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	for group := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		require.Regexp(t, `^# \S`, group, "%s: a group begins with its reason", file)
		lines = append(lines, strings.Split(group, "\n")...)
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "#") })
}

func without(lines, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) }), "\n")
}

// publicPackages loads the packages that other modules can import, from the compiler's cache.
func publicPackages(t *testing.T) (packages []*types.Package) {
	t.Helper()
	const root = "../../../.."
	list := func(args ...string) []string {
		command := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
		command.Dir, command.Stderr = root, t.Output()
		text, err := command.Output()
		require.NoError(t, err)
		return strings.Split(strings.TrimSpace(string(text)), "\n")
	}
	paths := slices.DeleteFunc(list("-find", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "./..."), isInternal)
	for i, file := range list(append([]string{"-export", "-f", "{{.Export}}"}, paths...)...) {
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", func(string) (io.ReadCloser, error) { return os.Open(file) }).Import(paths[i])
		require.NoError(t, err)
		packages = append(packages, pkg)
		// go test reuses a result until something changes that the test itself has read.
		_, err = os.ReadDir(filepath.Join(root, strings.TrimPrefix(paths[i], module)))
		require.NoError(t, err)
	}
	return packages
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

// describe returns a line for each exported name of a package.
func describe(pkg *types.Package) (lines []string) {
	for _, name := range slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool { return !token.IsExported(name) }) {
		o := pkg.Scope().Lookup(name)
		name = shortPath(pkg) + "." + name
		switch o.(type) {
		case *types.Const:
			lines = append(lines, name+" const"+typeText(o.Type()))
		case *types.Var:
			lines = append(lines, name+" var"+typeText(o.Type()))
		case *types.Func:
			lines = append(lines, name+typeText(o.Type()))
		case *types.TypeName:
			lines = append(lines, describeType(name, o.Type())...)
		}
	}
	return lines
}

func describeType(name string, t types.Type) []string {
	if target := types.Unalias(t); target != t && typeText(target) != "" {
		return []string{name + " =" + typeText(target)}
	}
	var lines []string
	methods := types.NewMethodSet(types.NewPointer(t))
	switch u := t.Underlying().(type) {
	case *types.Struct:
		lines = append([]string{name + " struct"}, describeFields(name, u)...)
	case *types.Interface:
		methods = types.NewMethodSet(t)
		var names []string
		for method := range u.Methods() {
			names = append(names, method.Name())
		}
		if slices.ContainsFunc(names, func(name string) bool { return !token.IsExported(name) }) {
			names = []string{"..."} // users cannot implement it
		}
		lines = []string{name + " interface{" + strings.Join(names, ", ") + "}"}
	default:
		lines = []string{name + " type" + typeText(u)}
	}
	for method := range methods.Methods() {
		if method.Obj().Exported() {
			lines = append(lines, name+"."+method.Obj().Name()+typeText(method.Type()))
		}
	}
	return lines
}

// describeFields includes the fields of embedded structs that have no lines of their own.
func describeFields(name string, s *types.Struct) (lines []string) {
	for field := range s.Fields() {
		t := field.Type()
		if field.Exported() {
			lines = append(lines, name+"."+field.Name()+" field"+typeText(t))
		}
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem()
		}
		if inner, ok := t.Underlying().(*types.Struct); ok && field.Embedded() && typeText(t) == "" {
			lines = append(lines, describeFields(name, inner)...)
		}
	}
	return lines
}

var (
	hiddenName    = regexp.MustCompile(`\binternal[/.]|\.\p{Ll}\w*($|[^\w./-])`)
	parameterName = regexp.MustCompile(`(\(|, )[#\w]+ `)
	singleResult  = regexp.MustCompile(`\) \(([^(),]+)\)`)
)

// typeText returns a space and a type without the names of parameters, which may change.
// It returns nothing if users cannot write the type.
func typeText(t types.Type) string {
	text := types.TypeString(t, shortPath)
	if hiddenName.MatchString(strings.ReplaceAll(text, "...", "")) {
		return ""
	}
	return " " + singleResult.ReplaceAllString(parameterName.ReplaceAllString(text, "$1"), ") $1")
}

func shortPath(pkg *types.Package) string {
	if pkg.Path() == module {
		return pkg.Name()
	}
	return strings.TrimPrefix(strings.TrimPrefix(pkg.Path(), module+"/"), "github.com/")
}
