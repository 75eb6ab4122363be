package durable

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
)

// spareBytes is the size of a spare file: one block of a typical file system. A file
// that replaces it has a block as well, however short it is.
const spareBytes = 4096

// Spare publishes small files even if the disk is completely full. It keeps a
// preallocated file. If there is no space for a new file, it overwrites and fsyncs the
// spare file and exchanges its name with that of the replaced file, which becomes the
// new spare. So nothing is allocated, and after a crash there is either the old file or
// the new one. Only on Linux are names exchanged; elsewhere, a full disk fails the write.
//
// It is safe for concurrent use.
type Spare struct {
	path string
	// publish is WriteFile; tests replace it.
	publish func(path string, data []byte) error
	there   atomic.Bool
	mu      sync.Mutex // only one file at a time is published with the spare file
}

// NewSpare returns the spare file at a path. It creates the file now or, if there is no
// space, after a later publication.
func NewSpare(path string) *Spare {
	s := &Spare{path: path, publish: WriteFile}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		s.there.Store(true)
		return s
	}
	s.allocate()
	return s
}

// allocate creates the spare file. If that fails, later publications need free space.
func (s *Spare) allocate() {
	if s.publish(s.path, make([]byte, spareBytes)) == nil {
		s.there.Store(true)
	}
}

// WriteFile is the WriteFile of this package. On a full disk it can replace existing
// files of up to 4 KiB; all other writes fail as usual.
func (s *Spare) WriteFile(path string, data []byte) error {
	err := s.publish(path, data)
	switch {
	case err == nil && !s.there.Load():
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.there.Load() {
			s.allocate()
		}
		return nil
	case !IsFull(err) || len(data) == 0 || len(data) > spareBytes || !s.there.Load():
		return err
	}
	if spared := s.replace(path, data); spared != nil {
		return errors.Join(err, fmt.Errorf("publish %s by the spare file %s: %w", path, s.path, spared))
	}
	return nil
}

func (s *Spare) replace(path string, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The spare file had another name before. Until the directories are fsynced, a
	// crash could bring that name back, so the file must not be overwritten earlier.
	if err := SyncDir(filepath.Dir(s.path)); err != nil {
		return err
	}
	if err := overwrite(s.path, data); err != nil {
		return err
	}
	if err := exchange(s.path, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// overwrite replaces the contents of a file within its allocated blocks.
func overwrite(path string, data []byte) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	if err := f.Truncate(int64(len(data))); err != nil {
		return err
	}
	return f.Sync()
}

// IsFull reports whether an error means that a file system or a quota has no space
// left.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
