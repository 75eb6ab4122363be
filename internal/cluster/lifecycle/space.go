package lifecycle

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

const (
	// measureEvery is how often the free space is measured, and measureShortEvery how
	// often if there is little. Writes between two measurements are not refused.
	measureEvery      = time.Second
	measureShortEvery = 100 * time.Millisecond
	// spaceMargin is the part of a limit that must be free above it before the node
	// counts as above the limit again. It keeps the node from switching back and forth.
	spaceMargin = 8
	// refusedRetry is when a client may retry a write that was refused for lack of
	// space.
	refusedRetry = 10 * time.Second
)

// SpaceLimits are how many bytes must be free in the file system of the data directory.
// 0 disables a limit. Each limit is at most the previous one.
type SpaceLimits struct {
	// Low is the free space that a node needs to get new replicas, and to lead sets
	// that other members can lead.
	Low int64
	// Full is the free space that a node needs to take writes.
	Full int64
	// Reserve is the free space that a node needs to store what leaders on other nodes
	// send it.
	Reserve int64
}

// level returns the level for a number of free bytes, for a node that was at another
// level before.
func (l SpaceLimits) level(free int64, before metasvc.Space) metasvc.Space {
	for _, at := range []struct {
		level metasvc.Space
		limit int64
	}{{metasvc.SpaceExhausted, l.Reserve}, {metasvc.SpaceFull, l.Full}, {metasvc.SpaceLow, l.Low}} {
		limit := at.limit
		if before >= at.level {
			limit += limit / spaceMargin
		}
		if free < limit {
			return at.level
		}
	}
	return metasvc.SpaceAmple
}

// space knows how much room the file system of the data directory has. Its reading
// methods are safe for concurrent use.
type space struct {
	dir     string
	limits  SpaceLimits
	measure func(dir string) (int64, error)
	logger  *slog.Logger
	metrics *metrics

	level atomic.Uint32 // metasvc.Space
	free  atomic.Int64
	// claimed is what the files of running seals will take.
	claimed atomic.Int64
	// failed means that the last measurement failed. Only look uses it.
	failed bool
}

// look measures the free space. If that fails, the last result stays valid.
func (s *space) look() {
	free, err := s.measure(s.dir)
	if err != nil {
		if !s.failed {
			s.logger.Error("free space cannot be measured", "dir", s.dir, "err", err)
		}
		s.failed = true
		return
	}
	s.failed = false
	s.free.Store(free)
	before := s.now()
	level := s.limits.level(free, before)
	s.level.Store(uint32(level))
	s.metrics.freeBytes.Set(float64(free))
	s.metrics.spaceLevel.Set(float64(level))
	if level != before {
		tell := s.logger.Warn
		if level < before {
			tell = s.logger.Info
		}
		tell("free space has another level", "dir", s.dir, "level", level, "before", before, "free_bytes", free)
	}
}

func (s *space) now() metasvc.Space { return metasvc.Space(s.level.Load()) }

// exhausted reports whether the node may store nothing more.
func (s *space) exhausted() bool { return s.now() >= metasvc.SpaceExhausted }

// admits returns an error if the given bytes would not fit above the reserve.
func (s *space) admits(bytes int64) error {
	free := s.free.Load()
	if s.limits.Reserve == 0 || !s.exhausted() && free-bytes >= s.limits.Reserve {
		return nil
	}
	return quorate.Errorf(quorate.Unavailable, "%d bytes more do not fit: the file system of %s has %d bytes free, and %d are held back (storage.reserve_space_bytes)",
		bytes, s.dir, free, s.limits.Reserve)
}

// spares reports whether the space would still be ample with so many bytes less.
func (s *space) spares(bytes int64) bool {
	return s.limits.level(s.free.Load()-s.claimed.Load()-bytes, metasvc.SpaceAmple) == metasvc.SpaceAmple
}

// claim keeps temporary files and merges from taking so many bytes.
func (s *space) claim(bytes int64) (release func()) {
	s.claimed.Add(bytes)
	return func() { s.claimed.Add(-bytes) }
}

// refusal returns why this node takes no writes.
func (s *space) refusal() error {
	return &quorate.Error{
		Kind: quorate.Unavailable, RetryAfter: refusedRetry,
		Err: fmt.Errorf("the disk is full: the file system of %s has %d bytes free, and writes need %d (storage.full_space_bytes)",
			s.dir, s.free.Load(), s.limits.Full),
	}
}

// Space returns the free bytes of the data directory's file system at the last
// measurement, and this node's level.
func (m *Manager) Space() (free int64, level metasvc.Space) {
	return m.space.free.Load(), m.space.now()
}

// Exhausted reports whether this node may store nothing more. It is used as
// raftset.HostConfig.Exhausted.
func (m *Manager) Exhausted() bool { return m.space.exhausted() }

// MetaExhausted is Exhausted for the metadata. They may use three quarters of the reserve, so
// that the node can still learn of a shorter retention and drop buckets.
func (m *Manager) MetaExhausted() bool {
	return m.space.exhausted() && m.space.free.Load() < m.cfg.Space.Reserve/4
}

// ShortOfSpace reports whether the free space is below any limit, so that none may be held back.
func (m *Manager) ShortOfSpace() bool {
	free, level := m.Space()
	return level >= metasvc.SpaceLow || free < m.cfg.Trash.MinFreeBytes
}
