package block

import (
	"bytes"
	"context"
	"errors"
	"math/bits"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/quorate/quorate/internal/base/cursor"
)

// There are two ways to the values that some series have: the row of each series, or the list of each
// value. Rows are read while they are few and lie together, as those of one metric do.
const (
	leastRowsRead, rowsReadPerValue = 4096, 8
	// mostRowJumps is how often pages of rows may be skipped. In an archive, each jump is a request.
	mostRowJumps = 4
	// fewValues is the number of lists that may be open at a time.
	fewValues = 1024
)

// bitmap is a set of small numbers.
type bitmap []uint64

func newBitmap(n uint32) bitmap { return make(bitmap, (uint64(n)+63)/64) }

func (b bitmap) add(i uint32) { b[i/64] |= 1 << (i % 64) }

func (b bitmap) has(i uint32) bool { return b[i/64]&(1<<(i%64)) != 0 }

func (r *indexReader) labelValues(ctx context.Context, name string, hints *storage.LabelHints, matchers []*labels.Matcher) ([]string, error) {
	n := r.name(name)
	if n == nil {
		return nil, nil
	}
	limit := int(n.values)
	if hints != nil && hints.Limit > 0 {
		limit = min(limit, hints.Limit)
	}
	if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return m.Name != name }) {
		var values []string
		if len(matchers) == 0 {
			values = make([]string, 0, min(limit, checkContextEvery))
		}
		err := r.eachValue(ctx, n, func(value string, _, _ uint32) bool {
			if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(value) }) {
				values = append(values, value)
			}
			return len(values) < limit
		})
		return values, err
	}
	selected, err := tsdb.PostingsForMatchers(ctx, r, slices.Clone(matchers)...)
	if err != nil {
		return nil, err
	}
	found := newBitmap(n.values)
	done, err := r.findInRows(ctx, n, selected, found)
	switch {
	case err != nil || done:
	case n.values <= fewValues:
		err = r.findBySeeking(n, selected, found)
	default:
		err = r.findInLists(ctx, n, selected, found, limit)
	}
	if err := errors.Join(err, selected.Err()); err != nil {
		return nil, err
	}
	return r.valuesAt(n, found, limit)
}

// findInRows adds the values of the selected series, by their position among those of the name. Unless
// it is done, it has stopped before the next series.
func (r *indexReader) findInRows(ctx context.Context, n *nameEntry, selected index.Postings, found bitmap) (done bool, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	left, jumps := n.values, 0
	var known []byte
	for rows := 0; rows < leastRowsRead+rowsReadPerValue*int(n.values) && jumps <= mostRowJumps; rows++ {
		if rows%checkContextEvery == 0 && ctx.Err() != nil {
			return false, ctx.Err()
		}
		if left == 0 || !selected.Next() {
			return true, nil
		}
		page := r.series.page
		at, has, err := r.newValueLocked(selected.At(), n, &known)
		if err != nil {
			return false, err
		}
		if r.series.page > page+1 {
			jumps++
		}
		if has && !found.has(at) {
			found.add(at)
			left--
		}
	}
	return false, nil
}

// newValueLocked returns the position of a series' value among those of a name, if it has one. known is
// the last decoded row up to that value. A row that begins alike, as neighbours do, has no new value.
func (r *indexReader) newValueLocked(ref storage.SeriesRef, n *nameEntry, known *[]byte) (at uint32, has bool, _ error) {
	number, err := r.t.number(uint64(ref))
	if err != nil {
		return 0, false, err
	}
	row, err := r.rowLocked(number)
	if err != nil || *known != nil && bytes.HasPrefix(row, *known) {
		return 0, false, err
	}
	c, pair := cursor.Cursor{B: row}, uint64(0)
	for range c.Count(1) { // as readPairs, but only up to the name
		if pair += c.Uvarint(); c.Bad || pair >= uint64(r.t.entry.pairs) {
			c.Fail()
			break
		}
		if at := uint32(pair) - n.first; uint32(pair) >= n.first {
			*known = row[:len(row)-len(c.B)]
			return at, at < n.values, nil
		}
		pair++
	}
	if c.Bad {
		return 0, false, r.damaged(number, "labels")
	}
	return 0, false, nil
}

// findBySeeking is findInRows for all remaining series. It skips most of a large selection.
func (r *indexReader) findBySeeking(n *nameEntry, selected index.Postings, found bitmap) error {
	lists := make([]index.Postings, n.values)
	for at := range n.values {
		if lists[at] = index.EmptyPostings(); !found.has(at) {
			lists[at] = r.t.postings(r.t.entry.firstPair + n.first + at)
		}
	}
	positions, err := index.FindIntersectingPostings(selected, lists)
	for _, at := range positions {
		found.add(uint32(at))
	}
	return err
}

// findInLists is findBySeeking for many values. It stops when the first limit values are known.
func (r *indexReader) findInLists(ctx context.Context, n *nameEntry, selected index.Postings, found bitmap, limit int) error {
	series := newBitmap(r.t.entry.series)
	for selected.Next() {
		series.add(uint32(selected.At() - 1))
	}
	list := postings{t: r.t}
	for at := uint32(0); at < n.values && limit > 0 && list.err == nil; at++ {
		if at%checkContextEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		list.turnTo(r.t.entry.firstPair + n.first + at)
		for !found.has(at) && list.nextPiece(0) {
			if slices.ContainsFunc(list.list, series.has) {
				found.add(at)
			}
		}
		if found.has(at) {
			limit--
		}
	}
	return list.err
}

// valuesAt returns the first values of a name at some positions.
func (r *indexReader) valuesAt(n *nameEntry, positions bitmap, limit int) (_ []string, err error) {
	count := 0
	for _, word := range positions {
		count += bits.OnesCount64(word)
	}
	values := slices.Grow([]string(nil), min(count, limit))
	var p *valuesPage
	for each := (bitPostings{words: positions}); len(values) < limit && each.Next(); {
		number := r.t.entry.firstPair + n.first + uint32(each.At()-1)
		if p == nil || number-p.first >= uint32(len(p.ends)) {
			if p, err = r.t.f.valuesPageOf(r.t.cache, number); err != nil {
				return nil, err
			}
		}
		values = append(values, strings.Clone(p.value(int(number-p.first)))) // or a few values would keep all pages
	}
	return values, nil
}
