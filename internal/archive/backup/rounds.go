package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// againAfter is the longest pause after a round that has failed, or has left something out.
const againAfter = 10 * time.Second

var (
	errOnHold  = quorate.Errorf(quorate.Unavailable, "the restored cluster is on hold, and writes to no archive before quorate ctl restore finish")
	errDeposed = quorate.Errorf(quorate.Unavailable, "the metadata have another leader now")
)

// tenure runs the rounds during one term of the metadata group. One goroutine owns its fields.
type tenure struct {
	*Service
	term uint64
	// offered is the marker for an archive that has not begun.
	offered clusterstate.ArchiveMarker
	chain   *chain // nil until the archive has been read
	audits  audits
	warned  bool // of the present failure
}

// chain is what the next point of an archive builds on.
type chain struct {
	folder *archive.Folder
	marker clusterstate.ArchiveMarker
	// previous is nil if there is no usable point. metadata is its state's object, or zero if that is lost.
	previous *archive.Point
	metadata archive.File
	number   uint64
	uploads  *uploads
}

// outcome is the result of a round.
type outcome struct {
	folder *archive.Folder
	point  *archive.Point
	err    error
}

func newTenure(s *Service, term uint64) *tenure {
	t := &tenure{Service: s, term: term, audits: audits{due: s.cfg.Now().Add(firstAuditAfter)}}
	_, _ = rand.Read(t.offered[:]) // it does not fail
	return t
}

func (t *tenure) lasts() bool {
	term, leads := t.cfg.Leadership()
	return leads && term == t.term
}

// run runs rounds until the context ends.
func (t *tenure) run(ctx context.Context) {
	t.setStatus(&archive.Progress{Since: t.cfg.Now(), Every: t.cfg.Every})
	defer t.setStatus(nil)
	var collecting sync.WaitGroup
	defer collecting.Wait()
	next := time.NewTimer(0)
	defer next.Stop()
	for pause := leadPoll; ; {
		var caller chan outcome
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		case caller = <-t.wanted:
		}
		next.Reset(t.cfg.Every)
		state, o := t.round(ctx)
		if ctx.Err() != nil {
			o.err = errDeposed
		}
		if t.noteRound(o); caller != nil {
			caller <- o
		}
		if o.err != nil {
			next.Reset(min(pause, t.cfg.Every))
			if pause = min(2*pause, againAfter); errors.Is(o.err, errOnHold) {
				pause = time.Second
			}
			continue
		}
		if pause = leadPoll; o.point.Start > o.point.Ref.Through && !t.chain.uploads.catchesUp {
			next.Reset(min(againAfter, t.cfg.Every)) // an election, a seal or a new bucket should not cost a whole round
		}
		t.chain.uploads.catchesUp = o.point.Start > o.point.Ref.Through
		t.audit(ctx, state, &collecting)
	}
}

// round writes a point, and returns it with the metadata from which it was composed.
func (t *tenure) round(ctx context.Context) (*clusterstate.State, outcome) {
	c, err := t.open(ctx)
	if err != nil {
		return nil, outcome{err: err}
	}
	start := t.cfg.Now().UnixMilli()
	if err := t.cfg.Client.ConfirmMap(ctx); err != nil {
		return nil, outcome{err: err}
	}
	tails, archived := c.uploads.gather(ctx, c.previous, start)
	if len(archived) > 0 {
		if err := t.cfg.Client.ChangeArchive(ctx, clusterstate.NoteFiles{Marker: c.marker, Change: clusterstate.FileArchived, Sets: archived}); err != nil {
			return nil, outcome{err: err}
		}
	}
	state, err := t.cfg.Client.State(ctx)
	if err != nil {
		return nil, outcome{err: err}
	}
	if state.Cluster.Archive.Marker != c.marker || !t.lasts() {
		return nil, outcome{err: errDeposed}
	}
	c.uploads.passOverLost(state, c.previous)
	p, err := archive.Compose(state, tails, c.previous, start)
	if err != nil && c.previous != nil { // it may be of a history that the metadata have abandoned
		t.cfg.Logger.Warn("the next point does not build on the last one", "err", err)
		p, err = archive.Compose(state, tails, nil, start)
	}
	if err == nil {
		c.number++ // also if the write fails, since the store may have the point all the same
		err = c.folder.Write(ctx, p, c.number, c.metadata, t.cfg.Now)
	}
	if err != nil {
		return nil, outcome{err: err}
	}
	c.previous, c.metadata = p, p.Metadata
	return state, outcome{folder: c.folder, point: p}
}

// open returns the chain of the cluster's archive, if that can be reached. It begins an archive if
// the cluster has none.
func (t *tenure) open(ctx context.Context) (*chain, error) {
	if err := t.cfg.Client.ConfirmMap(ctx); err != nil {
		return nil, err
	}
	m := t.cfg.Client.Map()
	switch {
	case m.Cluster.OnHold():
		return nil, errOnHold
	case m.Format() < clusterstate.ArchiveFormat:
		return nil, quorate.Errorf(quorate.Unavailable, "an archive needs format %d, and the cluster uses format %d (quorate ctl format)", clusterstate.ArchiveFormat, m.Format())
	}
	folder, err := t.cfg.Mount.Own(ctx)
	if err != nil {
		return nil, err
	}
	if t.chain != nil && t.chain.marker == m.Cluster.Archive.Marker {
		return t.chain, nil
	}
	c := &chain{folder: folder, marker: m.Cluster.Archive.Marker, uploads: newUploads(t.Service)}
	if err := c.load(ctx); err != nil {
		return nil, err
	}
	if c.marker == (clusterstate.ArchiveMarker{}) {
		if err := t.begin(ctx, c); err != nil {
			return nil, err
		}
	}
	if c.previous != nil && c.previous.Index > t.cfg.Client.Map().Version {
		c.previous = nil // disks with the metadata went back in time
	}
	t.chain = c
	return c, nil
}

// load reads the newest point.
func (c *chain) load(ctx context.Context) error {
	catalog, err := c.folder.Catalog(ctx)
	newest := catalog.Newest()
	if c.number = newest.Number; err != nil || newest.Number == 0 {
		return err
	}
	if c.previous, err = c.folder.Load(ctx, newest); archive.IsLost(err) {
		return nil
	} else if err == nil {
		c.metadata = c.previous.Metadata
	}
	return err
}

// begin writes a marker, and records it in the metadata.
func (t *tenure) begin(ctx context.Context, c *chain) error {
	begun := clusterstate.Archive{Marker: t.offered, Epoch: metasvc.Epoch(t.cfg.Client.Map().Version)}
	if c.previous != nil { // restored metadata may be from before the archive, and lack its sets
		begun.Epoch = metasvc.Epoch(c.previous.Index)
	}
	if err := c.folder.PutMarker(ctx, begun.Marker); err != nil {
		return err
	}
	if err := t.cfg.Client.ChangeArchive(ctx, clusterstate.BeginArchive{Archive: begun}); err != nil {
		return fmt.Errorf("begin the archive: %w", err)
	}
	_, _ = rand.Read(t.offered[:]) // it does not fail
	if c.marker = t.cfg.Client.Map().Cluster.Archive.Marker; c.marker != begun.Marker {
		return errors.New("another leader has begun the archive")
	}
	t.cfg.Logger.Info("archive begun", "url", c.folder.String())
	return nil
}

// newestFirst sorts sets by their times.
func newestFirst(sets []*metasvc.ReplicaSet) []*metasvc.ReplicaSet {
	return slices.SortedStableFunc(slices.Values(sets), func(a, b *metasvc.ReplicaSet) int { return cmp.Compare(b.Bounds.Range.End, a.Bounds.Range.End) })
}
