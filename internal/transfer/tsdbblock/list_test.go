package tsdbblock

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
)

func smallBlock(t *testing.T, dir string, external map[string]string) string {
	t.Helper()
	return testblocks.Block{External: external, Series: []testblocks.Series{testblocks.Floats(noisy(10, 1), "__name__", "up")}}.Write(t, dir)
}

func touch(t *testing.T, parts ...string) {
	t.Helper()
	path := filepath.Join(parts...)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, nil, 0o600))
}

func TestADirectoryWithAHead(t *testing.T) {
	dir := t.TempDir()
	touch(t, dir, "wal", "00000000")
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	_, err := ListDirectory(t.Context(), dir, "", logger)
	require.ErrorContains(t, err, "is a TSDB directory without blocks")
	require.Empty(t, log.String())

	smallBlock(t, dir, nil)
	found, err := ListDirectory(t.Context(), dir, "", logger)
	require.NoError(t, err)
	require.Len(t, found, 1)
	require.Equal(t, 1, strings.Count(log.String(), "head is not imported"))
}

func TestFoldersAreTenantsOnlyInAStore(t *testing.T) {
	dir := t.TempDir()
	list := func(only string) (deleted map[string]bool, _ error) {
		blocks, err := ListDirectory(t.Context(), dir, only, slog.New(slog.DiscardHandler))
		deleted = map[string]bool{}
		for _, b := range blocks {
			require.NoError(t, b.Damage)
			deleted[b.Tenant] = b.TenantDeleted
		}
		return deleted, err
	}
	snapshot := smallBlock(t, filepath.Join(dir, "20261201T000000Z-1"), nil)
	_, err := list("")
	require.ErrorContains(t, err, "neither a TSDB block nor")
	require.NoError(t, os.RemoveAll(snapshot))

	for _, tenant := range []string{"pear", "plum", "fig"} {
		smallBlock(t, filepath.Join(dir, tenant), map[string]string{})
		touch(t, dir, tenant, "bucket-index.json.gz")
	}
	touch(t, dir, "plum", "markers", tenantMark)
	touch(t, dir, markersFolder, "fig", tenantMark)
	for only, want := range map[string]map[string]bool{"": {"pear": false, "plum": true, "fig": true}, "pear": {"pear": false}} {
		got, err := list(only)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}

	const ulidOfTenant = "01ARZ3NDEKTSV4RRFFQ69G5FAV"
	smallBlock(t, filepath.Join(dir, ulidOfTenant), map[string]string{})
	got, err := list("")
	require.NoError(t, err)
	require.Equal(t, map[string]bool{"pear": false, "plum": true, "fig": true, ulidOfTenant: false}, got)

	smallBlock(t, dir, nil)
	blocks, err := ListDirectory(t.Context(), dir, "", nil)
	require.NoError(t, err)
	require.Len(t, blocks, 5, "a stray block hides no tenant")
	for _, b := range blocks {
		require.Equal(t, b.Tenant != "", b.Nested)
	}
}

func TestAFileThatIsShorterThanItsMetadataSayIsDamage(t *testing.T) {
	dir := smallBlock(t, t.TempDir(), map[string]string{})
	meta, err := os.ReadFile(filepath.Join(dir, MetaFile))
	require.NoError(t, err)
	for files, says := range map[string]string{
		`{"rel_path":"chunks/000001","size_bytes":99999}`: "must have at least 99999",
		`{"rel_path":"chunks/000002","size_bytes":8}`:     "chunks/000002 is missing",
	} {
		changed := bytes.Replace(meta, []byte(`"thanos":{`), []byte(`"thanos":{"files":[`+files+`],`), 1)
		require.NoError(t, os.WriteFile(filepath.Join(dir, MetaFile), changed, 0o600))
		blocks, err := ListDirectory(t.Context(), dir, "", nil)
		require.NoError(t, err)
		require.ErrorIs(t, blocks[0].Damage, ErrDamaged)
		require.ErrorContains(t, blocks[0].Damage, says)
	}
}
