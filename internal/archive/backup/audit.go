package backup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// The first audit waits until the points of the last hour are all of this leader. So does the next
// one after a failure.
const firstAuditAfter, auditEvery = time.Hour + 5*time.Minute, 6 * time.Hour

var errRestoredMetadata = errors.New("the metadata were restored, and may lack days that only the archive has; when you have imported those, run quorate ctl restore finish")

// audits is the schedule of a tenure's audits.
type audits struct {
	due time.Time
	// running is true until a collection has ended, and failed if that has failed.
	running, failed atomic.Bool
	began           time.Time
}

// audit looks for lost objects and starts a collection, if that is due. state are the metadata from
// which the last point was composed. The listing comes before the next point, so that any later
// point in it is another cluster's.
func (t *tenure) audit(ctx context.Context, state *clusterstate.State, collecting *sync.WaitGroup) {
	a, now := &t.audits, t.cfg.Now()
	if a.failed.Swap(false) {
		a.due = a.began.Add(firstAuditAfter)
	}
	if now.Before(a.due) || a.running.Swap(true) {
		return
	}
	a.began, a.due = now, now.Add(auditEvery)
	newest := t.chain.previous
	listing, err := t.chain.folder.List(ctx)
	if err == nil {
		t.chain.number = max(t.chain.number, listing.Newest().Number)
		err = t.mend(ctx, listing, state)
	}
	if err == nil && state.Cluster.Archive.Epoch != metasvc.Epoch(state.Index) {
		err = errRestoredMetadata
	}
	collecting.Go(func() {
		var done archive.Collection
		if err == nil {
			done, err = listing.Collect(ctx, newest, state, t.cfg.Keep)
		}
		if ctx.Err() == nil {
			t.noteCollection(now, done, err)
		}
		a.failed.Store(err != nil)
		a.running.Store(false)
	})
}

// mend has everything uploaded again that the last point needs and the archive has lost.
func (t *tenure) mend(ctx context.Context, listing *archive.Listing, state *clusterstate.State) error {
	c := t.chain
	if !listing.Has(c.metadata) {
		c.metadata = archive.File{}
	}
	for i := range c.previous.Tails {
		tail := &c.previous.Tails[i]
		if files, _ := tail.Files(); slices.ContainsFunc(files, func(f archive.File) bool { return !listing.Has(f) }) {
			t.cfg.Logger.Error("the archive has lost a part of an open set; it is uploaded again", "set", tail.Set)
			c.uploads.distrust(tail.Set)
		}
	}
	var lost []setID
	for _, set := range clusterstate.ByKey(state.Sets) {
		if !set.Archived || listing.Has(archive.SealedFile(set)) {
			continue
		}
		// The listing may be wrong, and a cold set would no longer be read.
		if err := c.folder.Check(ctx, archive.SealedFile(set)); archive.IsLost(err) {
			lost = append(lost, set.ID)
		} else if err != nil {
			return err
		}
	}
	if len(lost) == 0 {
		return nil
	}
	if _, err := t.cfg.Mount.Own(ctx); err != nil { // a directory may have lost its file system meanwhile
		return err
	}
	t.cfg.Logger.Error("the archive has lost the files of sealed sets; they are uploaded again if a node has them", "sets", lost)
	return t.cfg.Client.ChangeArchive(ctx, clusterstate.NoteFiles{Marker: c.marker, Change: clusterstate.FileMissing, Sets: lost})
}
