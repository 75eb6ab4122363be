package router

import (
	"context"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/listing"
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

// onceEach returns a function that passes on only the series that it has not seen. The caller
// calls done at the end of the list.
func (l largeLists) onceEach(ctx context.Context, send func(*listing.Page) error) (filtered func(*listing.Page) error, done func()) {
	known, listed, large := listing.NewOnce(), int64(0), false
	filtered = func(page *listing.Page) error {
		if known.Filter(page); len(page.Ends) == 0 {
			return nil
		}
		if listed += int64(len(page.Ends)); listed > fewListed && !large {
			if err := l.wait(ctx); err != nil {
				return err
			}
			large = true
		}
		if l.bytes > 0 && listed*onceBytes > l.bytes {
			return quorate.Errorf(quorate.TooLarge, "the memory of this node suffices for a list of %d series over several buckets or selectors: list one bucket with one selector at a time", l.bytes/onceBytes)
		}
		return send(page)
	}
	return filtered, func() {
		if large {
			l.end()
		}
	}
}
