package durable

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// fullDisk publishes until it is full.
type fullDisk struct{ full bool }

func (d *fullDisk) publish(path string, data []byte) error {
	if d.full {
		return fmt.Errorf("publish %s: %w", path, &os.PathError{Op: "write", Path: path, Err: syscall.ENOSPC})
	}
	return WriteFile(path, data)
}

func TestSmallFilesAreReplacedOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	below := filepath.Join(dir, "below")
	if err := MkdirAll(below); err != nil {
		t.Fatal(err)
	}
	vote, mark := filepath.Join(below, "vote"), filepath.Join(below, "mark")
	disk := &fullDisk{}
	s := NewSpare(filepath.Join(dir, "spare"))
	s.publish = disk.publish
	write := func(path, text string) error { return s.WriteFile(path, []byte(text)) }
	for _, path := range []string{vote, mark} {
		if err := write(path, "a"); err != nil {
			t.Fatal(err)
		}
	}
	disk.full = true
	for i := range 10 {
		for _, path := range []string{vote, mark} {
			want := strings.Repeat("x", 10-i) + path
			if err := write(path, want); err != nil {
				t.Fatal(err)
			}
			if got, err := os.ReadFile(path); err != nil || string(got) != want {
				t.Fatalf("%s holds %q, %v; want %q", path, got, err, want)
			}
		}
	}
	for _, c := range []struct{ path, text string }{
		{filepath.Join(below, "new"), "a"},
		{vote, ""},
		{vote, strings.Repeat("x", spareBytes+1)},
	} {
		if err := write(c.path, c.text); !IsFull(err) {
			t.Errorf("%d bytes for %s: want that the disk is full, got %v", len(c.text), c.path, err)
		}
	}
	if got, err := os.ReadFile(mark); err != nil || string(got) != "x"+mark {
		t.Errorf("the mark holds %q, %v", got, err)
	}
}

func TestTheSpareFileIsMadeWhenThereIsSpace(t *testing.T) {
	dir := t.TempDir()
	vote := filepath.Join(dir, "vote")
	disk := &fullDisk{full: true}
	s := &Spare{path: filepath.Join(dir, "spare"), publish: disk.publish}
	if err := os.WriteFile(vote, []byte("a"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.WriteFile(vote, []byte("b")); !IsFull(err) {
		t.Errorf("without a spare file: want that the disk is full, got %v", err)
	}
	disk.full = false
	if err := s.WriteFile(vote, []byte("c")); err != nil {
		t.Fatal(err)
	}
	disk.full = true
	if err := s.WriteFile(vote, []byte("d")); err != nil {
		t.Errorf("with a spare file: %v", err)
	}
}
