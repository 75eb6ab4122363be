package main

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/lint"
)

func TestTheLinksOfThePackagedManualWork(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, copyManual(os.DirFS("../.."), dir))
	require.FileExists(t, filepath.Join(dir, "config.md"), "packaging/quorate.yml names it")
	require.FileExists(t, filepath.Join(dir, "index.md"), "docs/install.md names it")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module manual"), 0o644)) // for Load
	tree, err := lint.Load(os.DirFS(dir))
	require.NoError(t, err)
	require.Empty(t, lint.Links(tree))
}

func TestNoPageReplacesAnother(t *testing.T) {
	source := fstest.MapFS{"README.md": {}, "CHANGELOG.md": {}, "docs/CHANGELOG.md": {}}
	require.ErrorContains(t, copyManual(source, t.TempDir()), "both be installed as CHANGELOG.md")
}
