package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Verification is the result of Folder.Verify.
type Verification struct {
	// Point is the one whose objects were read. Objects and Bytes count those.
	Point   *Point
	Objects int
	Bytes   uint64
	// Points is the number of points and backups whose objects were looked for.
	Points int
	// Problems are sorted.
	Problems []string
}

// Verify checks that the objects of all points exist, and that those of one point have their
// hashes. It calls progress with the bytes that are done, one call at a time. The error says why
// the check could not be made.
func (f *Folder) Verify(ctx context.Context, choice Choice, progress func(done, total int64)) (v Verification, err error) {
	// Objects are written before their points, and a listing is not of one moment.
	c, err := f.Catalog(ctx)
	if err != nil {
		return v, err
	}
	v.Points = len(c.all())
	if v.Point, err = f.LoadChosen(ctx, c, choice); IsLost(err) {
		return Verification{Points: v.Points, Problems: []string{err.Error()}}, nil
	} else if err != nil {
		return v, err
	}
	files, err := v.Point.Files()
	if err != nil {
		return v, err
	}
	problems, err := f.missing(ctx, c)
	if err != nil {
		return v, err
	}
	for _, file := range files {
		v.Objects, v.Bytes = v.Objects+1, v.Bytes+file.Bytes
	}
	var mu sync.Mutex
	var done uint64
	err = each(ctx, len(files), func(ctx context.Context, i int) error {
		err := f.Check(ctx, files[i])
		mu.Lock()
		defer mu.Unlock()
		done += files[i].Bytes
		progress(int64(done), int64(v.Bytes)) //nolint:gosec // sizes of files
		switch {
		case errors.Is(err, ErrDamaged):
			problems[files[i].Name] = err.Error()
		case IsLost(err):
			problems[files[i].Name] = fmt.Sprintf("%v/%s is missing", f, files[i].Name)
		default:
			return err
		}
		return nil
	})
	v.Problems = slices.Sorted(maps.Values(problems))
	return v, err
}

// missing returns a problem for each object that a point of the catalog needs and the folder lacks.
func (f *Folder) missing(ctx context.Context, c Catalog) (map[string]string, error) {
	l, err := f.List(ctx)
	if err != nil {
		return nil, err
	}
	// A collection deletes points first. Those that it has not yet deleted had their objects when these were listed.
	named, err := f.Named(ctx, c.all())
	if IsLost(err) {
		return map[string]string{"": err.Error()}, nil
	}
	problems := make(map[string]string)
	for name, file := range named {
		if !l.Has(file) {
			problems[name] = fmt.Sprintf("%v/%s is missing; another point needs it", f, name)
		}
	}
	return problems, err
}
