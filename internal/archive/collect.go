package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

const (
	// Grace is how much older than the newest point an object must be before it is deleted. A newer one
	// may belong to a point that is not written yet.
	Grace = 24 * time.Hour
	// denseHours is for how many hours all points are kept: a day, and the hour that has begun.
	denseHours = 25
)

// ErrForked is wrapped if the points of the last hour are not one sequence.
var ErrForked = errors.New("two clusters with the same ID may be writing to the archive")

// Listing has all objects of a folder.
type Listing struct {
	Catalog
	folder  *Folder
	written map[string]time.Time
}

// List lists the folder.
func (f *Folder) List(ctx context.Context) (*Listing, error) {
	objects, err := f.list(ctx, "")
	l := &Listing{Catalog: f.catalogOf(objects), folder: f, written: make(map[string]time.Time, len(objects))}
	for _, o := range objects {
		l.written[o.Name] = o.Written
	}
	return l, err
}

// Has reports whether the listing has an object.
func (l *Listing) Has(file File) bool {
	_, has := l.written[file.Name]
	return has
}

// Collection is the result of Listing.Collect.
type Collection struct {
	// Points is the number of kept points and backups, and Bytes the size of the objects that they name.
	Points int    `json:"points"`
	Bytes  uint64 `json:"bytes"`
	// Deleted is the number of deleted objects, and Missing that of named ones that are not there.
	Deleted int `json:"deleted"`
	Missing int `json:"missing"`
}

// Collect deletes the points that are not kept, and then the objects that nothing needs (PROTOCOL
// 40). newest is the point that the caller has just written, and current are its metadata now.
func (l *Listing) Collect(ctx context.Context, newest *Point, current *clusterstate.State, keep time.Duration) (c Collection, err error) {
	now, listed := l.written[newest.Ref.name()]
	if !listed {
		return c, fmt.Errorf("the listing of %v lacks the point that was just written", l.folder)
	}
	if err := l.checkSequence(newest.Ref, now); err != nil {
		return c, err
	}
	// A backup expires by both clocks, the store's and the leader's.
	kept, expired := l.Catalog.keep(keep, min(now.UnixMilli(), newest.Ref.End))
	named, err := l.folder.Named(ctx, kept)
	if err != nil {
		return c, err
	}
	c.Points = len(kept)
	for _, file := range named {
		if c.Bytes += file.Bytes; !l.Has(file) {
			c.Missing++
		}
	}
	if err := each(ctx, len(expired), func(ctx context.Context, i int) error { return l.folder.Remove(ctx, expired[i]) }); err != nil {
		return c, err
	}
	var garbage []string
	for name, written := range l.written {
		if _, needed := named[name]; !needed && !written.IsZero() && now.Sub(written) > Grace && isGarbage(name, newest, current) {
			garbage = append(garbage, name)
		}
	}
	c.Deleted = len(expired) + len(garbage)
	return c, each(ctx, len(garbage), func(ctx context.Context, i int) error { return l.folder.delete(ctx, garbage[i]) })
}

// checkSequence returns an error unless the points that the store got in the last hour have rising
// numbers and times, and end with the given one. Otherwise another process may need objects that no
// point names yet. A change of the leader may cause that too, for an hour.
func (l *Listing) checkSequence(newest Ref, now time.Time) error {
	var last Ref
	for _, ref := range l.Points {
		if now.Sub(l.written[ref.name()]) > time.Hour {
			continue
		}
		if ref.Number == last.Number || ref.End < last.End || ref.Number > newest.Number {
			return fmt.Errorf("%w: point %d of %s is out of sequence", ErrForked, ref.Number, quorate.FormatTime(ref.End))
		}
		last = ref
	}
	return nil
}

// keep divides the points and backups at a time (ms). Only hours that have a point count, so that
// a long stop of the cluster expires none.
func (c Catalog) keep(keep time.Duration, now int64) (kept, expired []Ref) {
	add := func(ref Ref, stays bool) {
		if stays {
			kept = append(kept, ref)
		} else {
			expired = append(expired, ref)
		}
	}
	hours, hour, complete := 0, int64(-1), false
	for _, ref := range slices.Backward(c.Points) {
		own := ref.End / time.Hour.Milliseconds()
		lastOfHour := own != hour
		if lastOfHour {
			hours, hour = hours+1, own
		}
		add(ref, hours <= denseHours || lastOfHour && hours <= int(keep/time.Hour)+1 || ref.Through > 0 && !complete)
		complete = complete || ref.Through > 0
	}
	for _, ref := range c.Backups {
		add(ref, ref.Expires == 0 || now < ref.Expires)
	}
	return kept, expired
}

// isGarbage reports whether no later point can name an object that no kept point names. The leader
// of an open set may still offer what it has uploaded long ago.
func isGarbage(name string, newest *Point, current *clusterstate.State) bool {
	m := setObjectName.FindStringSubmatch(name)
	if m == nil {
		return stateObjectName.MatchString(name) || unfinishedName.MatchString(name)
	}
	set := current.Sets[quorate.ReplicaSetID(number(m[1]))]
	switch {
	case set == nil:
		return true
	case set.Sealed != nil:
		return name != SealedFile(set).Name
	}
	tail := newest.Tail(set.ID)
	return m[2] != "" && tail != nil && number(m[2]) <= tail.Index
}

// Named returns the objects that some points name, by their names. It passes over a point that
// has been removed since it was listed.
func (f *Folder) Named(ctx context.Context, refs []Ref) (map[string]File, error) {
	var mu sync.Mutex
	named, bySealed := make(map[string]File), make(map[[16]byte][]*Point)
	err := each(ctx, len(refs), func(ctx context.Context, i int) error {
		c, err := f.Contents(ctx, refs[i])
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		files, err := c.ownFiles()
		mu.Lock()
		defer mu.Unlock()
		for _, file := range files {
			named[file.Name] = file
		}
		bySealed[c.Sealed] = append(bySealed[c.Sealed], &Point{Ref: refs[i], Contents: Contents{Index: c.Index, Metadata: c.Metadata}})
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, alike := range bySealed {
		files, err := f.sealedOf(ctx, alike)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			named[file.Name] = file
		}
	}
	return named, nil
}

// sealedOf returns the sealed files of points that all have the same ones, or none if all have been removed.
func (f *Folder) sealedOf(ctx context.Context, alike []*Point) (_ []File, lost error) {
	for _, p := range alike {
		s, err := f.state(ctx, &p.Contents)
		if err == nil {
			return sealedFiles(s), nil
		}
		if !IsLost(err) {
			return nil, err
		}
		if _, again := f.Contents(ctx, p.Ref); !errors.Is(again, fs.ErrNotExist) {
			lost = err
		}
	}
	return nil, lost
}
