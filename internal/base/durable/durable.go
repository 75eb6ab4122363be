// Package durable publishes files so that a crash at any point leaves either the
// complete old file or the complete new one. It writes to a temporary name, fsyncs,
// renames, and fsyncs the directory. All files of this project are published with it.
package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// tempSuffix ends the name of a file that is not yet published.
const tempSuffix = ".tmp"

// Disk publishes files on a file system. The zero Disk uses the operating system's. The
// functions of this package are its methods.
type Disk struct {
	// FS is the file system; nil is the operating system's.
	FS FS
}

func (d Disk) fs() FS {
	if d.FS == nil {
		return osFS{}
	}
	return d.FS
}

// WriteFile publishes data as the file at path with mode 0600. After it returns nil,
// the file exists with these bytes, even after a crash.
func (d Disk) WriteFile(path string, data []byte) error {
	return d.Write(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Write publishes the output of fill as the file at path with mode 0600. After an
// error, the previous file at path is unchanged. The exception is a failed fsync of the
// directory: after a crash, either file may be there. The caller must then treat the
// file as not published.
func (d Disk) Write(path string, fill func(io.Writer) error) (err error) {
	temp := path + tempSuffix
	f, err := d.fs().Create(temp)
	if err != nil {
		return fmt.Errorf("publish %s: %w", path, err)
	}
	defer func() {
		if err == nil {
			return
		}
		err = fmt.Errorf("publish %s: %w", path, err)
		// After the rename there is nothing to remove. Callers must not mistake that
		// for a missing file.
		if left := d.fs().Remove(temp); !errors.Is(left, os.ErrNotExist) {
			err = errors.Join(err, left)
		}
	}()
	if err := fill(f); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := f.Sync(); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := f.Close(); err != nil {
		return err
	}
	return d.Rename(temp, path)
}

// Rename renames a file or directory with durable contents and fsyncs the directory of
// the new name.
func (d Disk) Rename(from, to string) error {
	if err := d.fs().Rename(from, to); err != nil {
		return err
	}
	return d.fs().SyncDir(filepath.Dir(to))
}

// MkdirAll creates a directory and its missing parents with mode 0700. After it returns
// nil their names are durable, even if a crash interrupted an earlier call that created
// some of them.
func (d Disk) MkdirAll(dir string) error { return d.mkdirAll(filepath.Clean(dir)) }

func (d Disk) mkdirAll(dir string) error {
	parent := filepath.Dir(dir)
	info, err := d.fs().Stat(dir)
	switch {
	case err == nil && !info.IsDir():
		return fmt.Errorf("make directory %s: it is a file", dir)
	case err == nil:
		// It may exist without being durable if a crash interrupted the call that
		// created it before the fsync. That can affect only one directory, because
		// nothing is created below a directory before its name is fsynced. If this
		// process may not read a parent, it did not create it, nor its entries.
		if err := d.fs().SyncDir(parent); !errors.Is(err, os.ErrPermission) {
			return err
		}
		return nil
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	if err := d.mkdirAll(parent); err != nil {
		return err
	}
	if err := d.fs().Mkdir(dir); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return d.fs().SyncDir(parent)
}

// RemoveTemporary removes files in dir whose publication was interrupted by a crash.
// Call it at start, before anything is published there.
func (d Disk) RemoveTemporary(dir string) error {
	entries, err := d.fs().ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() || !strings.HasSuffix(e.Name(), tempSuffix) {
			continue
		}
		if err := d.fs().Remove(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// Open opens a file for reading.
func (d Disk) Open(path string) (File, error) { return d.fs().Open(path) }

// Remove removes a file or an empty directory. It is durable after the next SyncDir of
// the parent directory.
func (d Disk) Remove(path string) error { return d.fs().Remove(path) }

// ReadDir lists a directory by name.
func (d Disk) ReadDir(dir string) ([]fs.DirEntry, error) { return d.fs().ReadDir(dir) }

// Stat describes a file or directory.
func (d Disk) Stat(path string) (fs.FileInfo, error) { return d.fs().Stat(path) }

// SyncDir makes the names in a directory durable.
func (d Disk) SyncDir(dir string) error { return d.fs().SyncDir(dir) }

// WriteFile is Disk.WriteFile of the operating system's file system.
func WriteFile(path string, data []byte) error { return Disk{}.WriteFile(path, data) }

// Write is Disk.Write of the operating system's file system.
func Write(path string, fill func(io.Writer) error) error { return Disk{}.Write(path, fill) }

// Rename is Disk.Rename of the operating system's file system.
func Rename(from, to string) error { return Disk{}.Rename(from, to) }

// MkdirAll is Disk.MkdirAll of the operating system's file system.
func MkdirAll(dir string) error { return Disk{}.MkdirAll(dir) }

// SyncDir is Disk.SyncDir of the operating system's file system.
func SyncDir(dir string) error { return Disk{}.SyncDir(dir) }

// RemoveTemporary is Disk.RemoveTemporary of the operating system's file system.
func RemoveTemporary(dir string) error { return Disk{}.RemoveTemporary(dir) }
