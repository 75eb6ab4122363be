package interchange

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

// errDeltas ends the first read of an export whose tenant turns out to have deltas.
var errDeltas = fmt.Errorf("%w: the tenant has deltas", errPermanent)

// errMarks ends an import into a server that would take the marks of deltas for starts long ago. The import cannot
// resolve them instead, since the predecessor of a delta may lie in a file that it reads later.
var errMarks = errors.New("the source has deltas, whose marks the server does not know: upgrade the receiving cluster, or import from a running server")

// noteDeltas makes the remaining blocks have start timestamps. It records that before the first of them is written.
func (x *exporter) noteDeltas() error {
	if !x.cfg.StartTimestamps {
		x.cfg.Logger.Warn("the tenant has deltas, so the blocks have start timestamps and need Prometheus 3.14 or later; --no-start-timestamps leaves them out, and makes rates over deltas wrong")
	}
	x.state.Deltas = true
	return x.state.save(x.cfg.Dir)
}

// deltaExports says of each directory whether it is the export of a tenant with deltas. Its state is read
// once, since that lists all its blocks.
type deltaExports map[string]bool

func (e deltaExports) has(b *tsdbblock.Block) bool {
	dir, local := b.Directory()
	if !local {
		return false
	}
	dir = filepath.Join(dir, "..")
	if _, known := e[dir]; !known {
		e[dir] = isExportOfDeltas(dir)
	}
	return e[dir]
}

// isExportOfDeltas reports whether a directory is the export of a tenant with deltas. Most blocks lie in no
// export. If its state cannot be read, the sender warns of the start timestamps as for those.
func isExportOfDeltas(dir string) bool {
	data, err := os.ReadFile(filepath.Join(dir, exportStateFile))
	if err != nil {
		return false
	}
	state, err := decodeExportState(data)
	return err == nil && state.Deltas
}

// checkDeltas returns an error if the server would reject deltas. It sends no samples.
func (s *sender) checkDeltas(ctx context.Context) error {
	o, err := s.send(ctx, &request{body: newBatch().encode(), starts: true, deltas: true})
	if o.takesMarks {
		s.takesMarks.Store(true)
	}
	return err
}

// checkMarks returns an error unless the server takes the marks of deltas. It sends no samples.
func (s *sender) checkMarks(ctx context.Context) error {
	if s.takesMarks.Load() {
		return nil
	}
	if err := s.checkDeltas(ctx); err != nil || s.takesMarks.Load() {
		return err
	}
	return fmt.Errorf("write to %s: %w", s.endpoint.name(), errMarks)
}

// warnOfStarts tells the user once that the server may ignore start timestamps.
func (s *sender) warnOfStarts(deltas bool) {
	s.warned.Do(func() {
		if deltas {
			s.retrier.logger.Warn("the source has deltas, and the server does not say that it supports them: their rates are wrong unless it stores and uses start timestamps")
			return
		}
		s.retrier.logger.Info("some samples have start timestamps: if they are deltas, the tenant needs the limit use_start_timestamps=true")
	})
}
