package tsdbshard

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
)

// Sealed is one replica of a sealed set: a canonical block. It opens the block for the
// first view. A view holds the block's directory, but no descriptor: Config.Files lends
// those. So a sealed set that nobody has read costs a few hundred bytes. It is safe for
// concurrent use.
type Sealed struct {
	cfg    Config
	header block.CanonicalHeader
	file   wire.SealedFile

	uses atomic.Pointer[[]TenantUse] // of Use, after its first call
	// The results of ScrubSummaries.
	summariesChecked, summariesWrong atomic.Bool

	mu      sync.Mutex
	block   *sealedBlock // nil while it is not open
	holders int          // of the block
	masks   *sealedMasks // for the last list of deletions; nil if it was empty
	used    bool         // since the last Rest
	awake   bool         // the file was opened since it last rested
	closed  bool
}

// sealedBlock is an open canonical block with its file.
type sealedBlock struct {
	*block.Canonical
	file *durable.Reopening
}

// OpenSealed opens the canonical block of a sealed set. It checks that the file exists,
// belongs to this set, seal and time range, and has the length and counts recorded in
// file. It reads only the end of the file; VerifySealed reads all of it. An error wraps
// ErrDamaged, ErrFormat or fs.ErrNotExist.
func OpenSealed(cfg Config, sealIndex uint64, bounds quorate.TimeRange, file wire.SealedFile) (*Sealed, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Metrics == nil {
		m, err := NewMetrics(nil)
		if err != nil {
			return nil, err
		}
		cfg.Metrics = m
	}
	if cfg.Files == nil {
		cfg.Files = durable.NewOpenFiles(1)
	}
	s := &Sealed{cfg: cfg, header: block.CanonicalHeader{Set: cfg.Set, SealIndex: sealIndex, Range: bounds}, file: file}
	c, err := s.open()
	if err != nil {
		return nil, err
	}
	if err := c.Release(); err != nil {
		return nil, s.named(err)
	}
	cfg.Metrics.sealedSets.Inc()
	cfg.Metrics.sealedBytes.Add(float64(file.Bytes))
	return s, nil
}

func (s *Sealed) path() string { return filepath.Join(s.cfg.Dir, SealedFileName(s.file)) }

// named adds the file's path to an error.
func (s *Sealed) named(err error) error {
	return fmt.Errorf("canonical block %s of set %v: %w", s.path(), s.cfg.Set, err)
}

func (s *Sealed) open() (*sealedBlock, error) {
	f, err := s.cfg.Files.Open(s.cfg.Disk, s.path())
	if err != nil {
		return nil, s.named(err)
	}
	cache := s.cfg.Cache
	if cache == nil {
		cache = block.NewCache(ownCacheBytes) // released with the open block
	}
	var damaged func(error)
	if s.cfg.Damaged != nil {
		damaged = func(err error) { s.cfg.Damaged(s.named(blockError(err))) }
	}
	c, err := block.OpenCanonical(f, s.header, block.WithCache(cache), block.WithDamaged(s.path(), damaged))
	if err != nil {
		return nil, s.named(errors.Join(blockError(err), f.Close()))
	}
	found := sealedFileOf(c.Summary())
	found.Hash = s.file.Hash
	if found != s.file {
		return nil, s.named(errors.Join(fmt.Errorf("%w: recorded as %+v, but the file is %+v", ErrDamaged, s.file, found), c.Release()))
	}
	return &sealedBlock{c, f}, nil
}

// hold opens the block if necessary. It stays open until release. If the file has rested, hold
// checks that it is still there, since a query can ask another node only before it begins.
func (s *Sealed) hold() (*block.Canonical, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var err error
	switch {
	case s.closed:
		err = s.named(ErrNotOpen)
	case s.block == nil:
		s.block, err = s.open()
	case !s.awake:
		if err = s.block.file.Wake(); err != nil {
			err = s.named(err)
		}
	}
	if err != nil {
		return nil, err
	}
	if !s.awake {
		s.cfg.Metrics.sealedOpen.Inc()
	}
	s.holders, s.used, s.awake = s.holders+1, true, true
	return s.block.Canonical, nil
}

func (s *Sealed) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders--; !s.closed || s.holders > 0 {
		return
	}
	if err := s.closeBlockLocked(); err != nil && s.cfg.Logger != nil {
		s.cfg.Logger.Warn("failed to close canonical block", "set", s.cfg.Set, "err", err)
	}
}

func (s *Sealed) closeBlockLocked() error {
	c := s.block
	s.block = nil
	return c.Release()
}

func (s *Sealed) sleepLocked() {
	if s.awake {
		s.cfg.Metrics.sealedOpen.Dec()
	}
	s.awake, s.masks = false, nil
}

// View returns a view of the sealed samples without those deleted since the seal.
// deletions are metasvc's deletions for this set, in ascending order of ID.
func (s *Sealed) View(deletions []wire.NumberedDeletion) (*SealedView, error) {
	c, err := s.hold()
	if err != nil {
		return nil, err
	}
	s.cfg.Metrics.views.Inc()
	return &SealedView{sealed: s, block: c, masks: s.masksOf(deletions)}, nil
}

// masksOf returns the masks of a list of deletions. It caches those of the last list,
// since deletions are rare.
func (s *Sealed) masksOf(deletions []wire.NumberedDeletion) *sealedMasks {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(deletions) == 0:
		s.masks = nil
	case s.masks == nil || !slices.EqualFunc(s.masks.deletions, deletions, sameNumber):
		s.masks = newSealedMasks(deletions)
	}
	return s.masks
}

func sameNumber(a, b wire.NumberedDeletion) bool { return a.ID == b.ID }

// smallDirectoryBytes is the memory up to which a block that rests keeps its directory, and so its
// cached pages. Version 2 stays below it, unless a file has a thousand tenants.
const smallDirectoryBytes = 32 << 10

// Rest closes the file if no view was taken since the last Rest, and none is open. It drops a
// large directory too. Call it periodically.
func (s *Sealed) Rest() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	used := s.used
	if s.used = false; used || s.holders > 0 || !s.awake {
		return nil
	}
	if s.sleepLocked(); s.cfg.Cache != nil && s.block.MemoryBytes() <= smallDirectoryBytes {
		err = s.block.file.Rest()
	} else {
		err = s.closeBlockLocked()
	}
	if err != nil {
		return s.named(err)
	}
	return nil
}

// File returns the record of the set's canonical block.
func (s *Sealed) File() wire.SealedFile { return s.file }

// Close releases the file, which may then be moved or removed. Open views can read it until they
// are closed (PROTOCOL 23). A second Close does nothing.
func (s *Sealed) Close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	s.sleepLocked()
	s.cfg.Metrics.sealedSets.Dec()
	s.cfg.Metrics.sealedBytes.Sub(float64(s.file.Bytes))
	if s.holders > 0 {
		err = s.block.file.Keep()
	} else if s.block != nil {
		err = s.closeBlockLocked()
	}
	if err != nil {
		return s.named(err)
	}
	return nil
}
