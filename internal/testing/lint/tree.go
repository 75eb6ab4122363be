package lint

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Problem is one breach of one rule.
type Problem struct {
	// Path is the file or directory at fault, slash-separated from the root.
	Path string
	// Line is 0 where the whole of Path is at fault.
	Line int
	// What says what is wrong and what to write instead.
	What string
}

// String prints the problem as "path:line: what".
func (p Problem) String() string {
	if p.Line == 0 {
		return p.Path + ": " + p.What
	}
	return fmt.Sprintf("%s:%d: %s", p.Path, p.Line, p.What)
}

// GoFile is one parsed Go file.
type GoFile struct {
	// Path is slash-separated from the tree's root; Dir is its directory, "."
	// for the root.
	Path, Dir string
	// Test tells whether only `go test` compiles the file.
	Test bool
	// Syntax is the parsed file with its comments.
	Syntax *ast.File
}

// Tree is the source of the project: the root module and the modules nested
// in it.
type Tree struct {
	// Module is the root module's path, the prefix of all project imports.
	Module string
	// Dirs are the directories, "." included.
	Dirs map[string]bool
	// Go is ordered by path.
	Go []GoFile
	// Pages are the Markdown files, by path.
	Pages map[string]string
	// Scripts are the paths of the files in testdata/scripts of any package, which
	// its TestScripts runs.
	Scripts []string

	files     fs.FS
	positions *token.FileSet
}

// Load reads and parses a tree. It leaves out what is not source: hidden
// directories, node_modules, testdata but for its scripts' names, and
// data and bin of the root. A Go file that does not parse is an error.
func Load(fsys fs.FS) (*Tree, error) {
	t := &Tree{Dirs: map[string]bool{}, Pages: map[string]string{}, files: fsys, positions: token.NewFileSet()}
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path.Base(name) == "testdata":
			scripts, err := fs.Glob(fsys, name+"/scripts/*")
			t.Scripts = append(t.Scripts, scripts...)
			return cmp.Or(err, fs.SkipDir)
		case d.IsDir() && notSource(name):
			return fs.SkipDir
		case d.IsDir():
			t.Dirs[name] = true
			return nil
		case name == "go.mod" || path.Ext(name) == ".go" || path.Ext(name) == ".md":
			return t.add(name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the source tree: %w", err)
	}
	if t.Module == "" {
		return nil, fmt.Errorf("read the source tree: go.mod of the root names no module")
	}
	slices.SortFunc(t.Go, func(a, b GoFile) int { return cmp.Compare(a.Path, b.Path) })
	return t, nil
}

func notSource(dir string) bool {
	base := path.Base(dir)
	switch {
	case dir == ".":
		return false
	case dir == "data" || dir == "bin" || base == "node_modules":
		return true
	}
	return strings.HasPrefix(base, ".")
}

func (t *Tree) add(name string) error {
	data, err := fs.ReadFile(t.files, name)
	switch {
	case err != nil:
		return err
	case name == "go.mod":
		t.Module = moduleOf(data)
		return nil
	case path.Ext(name) == ".md":
		t.Pages[name] = string(data)
		return nil
	}
	syntax, err := parser.ParseFile(t.positions, name, data, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	t.Go = append(t.Go, GoFile{
		Path:   name,
		Dir:    path.Dir(name),
		Test:   strings.HasSuffix(name, "_test.go"),
		Syntax: syntax,
	})
	return nil
}

func moduleOf(gomod []byte) string {
	for line := range strings.Lines(string(gomod)) {
		if rest, ok := strings.CutPrefix(line, "module "); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

func (t *Tree) line(pos token.Pos) int { return t.positions.Position(pos).Line }
