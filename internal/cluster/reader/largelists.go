package reader

import (
	"context"
	"errors"

	"github.com/quorate/quorate/internal/query/listing"
)

const (
	// largeListsAtOnce is the number of reads that may hold memory for each series or label value
	// of a tenant at a time, outside of the memory for queries.
	largeListsAtOnce = 2
	// fewListed is the number of series from which on a list is large.
	fewListed = 32 << 10
	// onceBytes is the memory of a series in a listing.Once.
	onceBytes = 40
)

// largeLists has the turns of large lists.
type largeLists struct {
	turns chan struct{}
	bytes int64 // that each may take; 0 means no limit
}

func newLargeLists(bytes int64) largeLists {
	return largeLists{turns: make(chan struct{}, largeListsAtOnce), bytes: bytes}
}

// wait waits for a turn, which lasts until end.
func (l largeLists) wait(ctx context.Context) error {
	select {
	case l.turns <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l largeLists) end() { <-l.turns }

// errManyListed means that a list cannot remember more series.
var errManyListed = errors.New("too many series to remember")

// onceEach passes on each series once. repeating sends the series fast, but some several times.
// If there are too many to remember, it is ended, and distinct sends all again, each once.
func (l largeLists) onceEach(ctx context.Context, send func(*listing.Page) error, repeating, distinct func(func(*listing.Page) error) error) error {
	known, listed, large := listing.NewOnce(), int64(0), false
	defer func() {
		if large {
			l.end()
		}
	}()
	sendNew := func(page *listing.Page) error {
		if known.Filter(page); len(page.Ends) == 0 {
			return nil
		}
		listed += int64(len(page.Ends))
		return send(page)
	}
	err := repeating(func(page *listing.Page) error {
		if l.bytes > 0 && listed*onceBytes > l.bytes {
			return errManyListed
		}
		if listed > fewListed && !large {
			if err := l.wait(ctx); err != nil {
				return err
			}
			large = true
		}
		return sendNew(page)
	})
	if !errors.Is(err, errManyListed) {
		return err
	}
	known.Freeze()
	return distinct(sendNew)
}
