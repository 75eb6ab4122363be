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
	"github.com/quorate/quorate/metasvc/clusterstate"
)

const (
	// probeEvery is how often the cluster's own archive is probed, and probeAgain how often one that is away.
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
	marker  func() clusterstate.ArchiveMarker // nil for the origin
	logger  *slog.Logger
	life    context.Context //nolint:containedctx // of the mount
	suspect chan struct{}   // has room for one signal

	mu sync.Mutex
	// reason says why the last probe has failed, or is nil. up ends with it, and so do the reads under way.
	reason error
	up     context.Context //nolint:containedctx // see above
	fail   context.CancelCauseFunc
}

func newPlace(life context.Context, f *archive.Folder, marker func() clusterstate.ArchiveMarker, logger *slog.Logger) *place {
	p := &place{folder: f, marker: marker, logger: logger, life: life, suspect: make(chan struct{}, 1)}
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

// watch probes the place until the context ends.
func (p *place) watch(ctx context.Context) {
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
		case err != nil && p.marker == nil && failed == originProbes:
			p.reset() // the next read finds out
		case err != nil:
			failed++
			timer.Reset(probeAgain)
		case p.marker != nil:
			timer.Reset(probeEvery)
		}
	}
}

// probe finds out whether the place is there. Its error does not wrap fs.ErrNotExist.
func (p *place) probe(ctx context.Context) error {
	var marker clusterstate.ArchiveMarker
	if p.marker != nil {
		marker = p.marker()
	}
	probing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	found, err := p.folder.HasMarker(probing, marker)
	if err == nil && !found && marker != (clusterstate.ArchiveMarker{}) {
		err = quorate.Errorf(quorate.Unavailable, "%v lacks the marker of this cluster's archive: the URL is wrong, or the directory is not mounted, or not shared by all nodes", p.folder)
	}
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
