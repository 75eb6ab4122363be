// Command manual copies the manual for the deb and the rpm. Run it in the root of the source tree:
//
//	go run ./tools/manual DIR
//
// The pages of docs lie directly in DIR, where the packaged settings point to them. Every file that a
// page links to is copied too, and the links are rewritten, so that they work without the source.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// relativeLink has the file and the anchor of a link in Markdown.
var relativeLink = regexp.MustCompile(`\]\(([\w./-]+)(#[\w-]+)?\)`)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manual DIR")
		os.Exit(2)
	}
	if err := copyManual(os.DirFS("."), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func copyManual(source fs.FS, dir string) error {
	queue := []string{"docs", "README.md", "CHANGELOG.md", "SECURITY.md"}
	sources := map[string]string{} // by installed path
	visit := func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		target := installed(name)
		if other, copied := sources[target]; copied {
			if other != name {
				return fmt.Errorf("%s and %s would both be installed as %s", other, name, target)
			}
			return nil
		}
		sources[target] = name
		linked, err := copyFile(source, name, filepath.Join(dir, target))
		queue = append(queue, linked...)
		return err
	}
	for ; len(queue) > 0; queue = queue[1:] {
		if err := fs.WalkDir(source, queue[0], visit); err != nil {
			return err
		}
	}
	return nil
}

// installed returns the path that a source file or directory has in the copy.
func installed(name string) string {
	if name == "docs/README.md" { // the project's README takes that name
		return "index.md"
	}
	return path.Clean(strings.TrimPrefix(name+"/", "docs/"))
}

// copyFile copies a file. If it is a page, it rewrites its links, and returns their paths in the source.
func copyFile(source fs.FS, name, target string) (linked []string, err error) {
	content, err := fs.ReadFile(source, name)
	if err != nil {
		return nil, err
	}
	if path.Ext(name) == ".md" {
		toRoot := strings.Repeat("../", strings.Count(installed(name), "/"))
		content = relativeLink.ReplaceAllFunc(content, func(link []byte) []byte {
			parts := relativeLink.FindSubmatch(link)
			to := path.Join(path.Dir(name), string(parts[1]))
			linked = append(linked, to)
			return fmt.Appendf(nil, "](%s%s%s)", toRoot, installed(to), parts[2])
		})
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return nil, err
	}
	return linked, os.WriteFile(target, content, 0o644)
}
