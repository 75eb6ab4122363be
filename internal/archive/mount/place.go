package mount

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
)

const (
	// probeEvery is how often an archive is probed, and probeAgain how often one that is away.
	probeEvery, probeAgain = 30 * time.Second, time.Second
	probeTimeout           = 10 * time.Second
	// suspectAfter is how long a read may take before its store is probed.
	suspectAfter = 2 * time.Second
	// originProbes is how often an origin that is away is probed after its last read. An operator
	// deletes it when it is no longer needed.
	originProbes = 300
)

// place is a folder with a circuit breaker. A probe opens and closes the breaker. A single failed
// read does not, it only causes a probe.
type place struct {
	folder  *archive.Folder
	find    finder
	logger  *slog.Logger
	life    context.Context //nolint:containedctx // of the mount
	suspect chan struct{}   // has room for one signal

	mu sync.Mutex
	// reason says why the last probe has failed, or is nil. up ends with it, and so do the reads under way.
	reason error
	up     context.Context //nolint:containedctx // see above
	fail   context.CancelCauseFunc
}

func newPlace(life context.Context, f *archive.Folder, find finder, logger *slog.Logger) *place {
	p := &place{folder: f, find: find, logger: logger, life: life, suspect: make(chan struct{}, 1)}
	p.up, p.fail = context.WithCancelCause(life)
	return p
}

// away returns why the place cannot be read, or nil.
func (p *place) away() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life.Err() != nil {
		return quorate.Errorf(quorate.Unavailable, "the node stops")
	}
	return p.reason
}

func (p *place) doubt() {
	select {
	case p.suspect <- struct{}{}:
	default:
	}
}

// do calls read with a context that ends if the place turns out to be away.
//
//nolint:contextcheck // either context ends the read
func (p *place) do(ctx context.Context, read func(context.Context, *archive.Folder) error) error {
	if err := p.away(); err != nil {
		return err
	}
	p.mu.Lock()
	up := p.up
	p.mu.Unlock()
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(up, func() { cancel(context.Cause(up)) })()
	defer time.AfterFunc(suspectAfter, p.doubt).Stop()
	err := read(reading, p.folder)
	switch {
	case err == nil || reading.Err() != nil:
	case errors.Is(err, fs.ErrNotExist):
		if away := p.probe(ctx); away != nil {
			return away
		}
	default:
		p.doubt()
	}
	return err
}

// watch probes the place until the context ends. Unless it is known to be needed, that takes a failed read.
func (p *place) watch(ctx context.Context, needed func() bool) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for failed := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-p.suspect:
			failed = 0
		}
		switch err := p.probe(ctx); {
		case err != nil && failed >= originProbes && !needed():
			p.reset() // the next read finds out
		case err != nil:
			failed++
			timer.Reset(probeAgain)
		case needed():
			timer.Reset(probeEvery)
		}
	}
}

// probe finds out whether the place is there. Its error does not wrap fs.ErrNotExist.
func (p *place) probe(ctx context.Context) error {
	probing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := p.find(probing, p.folder)
	switch was := p.away(); {
	case ctx.Err() != nil:
		return quorate.Errorf(quorate.Unavailable, "archive %s: %w", p.folder.URL, ctx.Err())
	case err == nil && was != nil:
		p.logger.Info("archive can be reached again", "url", p.folder.URL)
		p.reset()
	case err != nil && was == nil:
		p.logger.Error("archive cannot be reached", "url", p.folder.URL, "err", err)
		fallthrough
	case err != nil:
		p.trip(err)
	}
	return err
}

// reset closes the breaker.
func (p *place) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reason != nil {
		p.reason = nil
		p.up, p.fail = context.WithCancelCause(p.life)
	}
}

// trip opens the breaker, or replaces its reason.
func (p *place) trip(reason error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reason = reason
	p.fail(reason)
}
