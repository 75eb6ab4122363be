package backlog

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/quorate/quorate/internal/base/durable"
)

// markerName is the name of the marker in the data directory (docs/format/identity.md).
const markerName = "served"

// marker is the path of an empty file that keeps a time through restarts, as its modification time.
// That needs neither an fsync nor free space. After a power cut it is older, so rules wait longer.
type marker string

// read returns the time, or zero if there is none.
func (m marker) read() time.Time {
	info, err := os.Stat(string(m))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// write stores a time. Zero removes the file.
func (m marker) write(t time.Time) error {
	if t.IsZero() {
		return os.RemoveAll(string(m))
	}
	err := os.Chtimes(string(m), t, t)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := durable.WriteFile(string(m), nil); err != nil {
		return err
	}
	return os.Chtimes(string(m), t, t)
}
