package durable

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func newGrowing(t *testing.T) (f *growingFile, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "f")
	plain, err := os.Create(path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, plain.Close()) })
	return Growing(plain).(*growingFile), path
}

func TestAGrowingFileGoesToTheDiskPieceByPiece(t *testing.T) {
	f, path := newGrowing(t)
	var ends []int64
	writeBack := f.writeBack
	f.writeBack = func(end int64) error {
		ends = append(ends, end/pieceBytes)
		return writeBack(end)
	}
	want := make([]byte, 4*pieceBytes+7)
	_, err := rand.NewChaCha8([32]byte{}).Read(want)
	require.NoError(t, err)
	for _, part := range [][]byte{want[:5], nil, want[5:pieceBytes], want[pieceBytes:]} {
		n, err := f.Write(part)
		require.NoError(t, err)
		require.Len(t, part, n)
	}
	require.NoError(t, f.Sync())
	require.Equal(t, []int64{1, 2, 3, 4}, ends)
	got, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got))
}

// io.CopyN drops the error of a write that has taken all bytes.
func TestAFailedWriteBackFailsTheFsync(t *testing.T) {
	f, _ := newGrowing(t)
	f.writeBack = func(int64) error { return syscall.EIO }
	_, err := io.CopyN(f, bytes.NewReader(make([]byte, pieceBytes)), pieceBytes)
	require.NoError(t, err)
	require.ErrorIs(t, f.Sync(), syscall.EIO)
	_, err = f.Write([]byte("more"))
	require.ErrorIs(t, err, syscall.EIO)
}
