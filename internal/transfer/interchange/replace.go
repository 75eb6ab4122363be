package interchange

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorate/quorate/internal/transfer/blockmerge"
)

// A replacing import processes groups of parts that overlap in time, such as the same
// day of two clusters. The server's samples of all parts in a group are deleted before the
// first is written. Otherwise, the deletion for one part might remove samples written for another.
//
// The steps are recorded in an order that is safe if the import is interrupted anywhere
// and repeated: first that the group is not written, then the deletion takes place,
// then it is recorded as done, then the group is written.

// groups divides parts that are in order of time. Those that overlap are in one group.
func groups(parts []*part) (all [][]*part) {
	end := int64(math.MinInt64)
	for _, p := range parts {
		if len(all) == 0 || p.span.Min > end {
			all = append(all, nil)
		}
		last := len(all) - 1
		all[last] = append(all[last], p)
		end = max(end, p.span.Max)
	}
	return all
}

// isCleared reports whether the deletion for a group is done.
func (i *importer) isCleared(group []*part) bool {
	return !slices.ContainsFunc(group, func(p *part) bool { return !i.record.Parts[p.id].Cleared })
}

// startReplacing records that groups whose deletion is still to come are not written,
// whatever an earlier run did.
func (i *importer) startReplacing() {
	deletes := false
	for _, group := range groups(i.parts) {
		if i.isCleared(group) {
			continue
		}
		deletes = true
		for _, p := range group {
			delete(i.record.Parts, p.id)
			p.earlier, p.done = 0, false
		}
	}
	if deletes {
		i.state.forgetOthers(i.record, i.parts)
	}
}

// clear deletes the server's samples of the series in a group, within the time range of
// each block, unless that is already done.
func (i *importer) clear(ctx context.Context, d *deleter, group []*part) error {
	if i.isCleared(group) {
		return nil
	}
	for _, p := range group {
		if err := i.clearPart(ctx, d.of(p.tenant), p); err != nil {
			return fmt.Errorf("delete the series of %s: %w", p.name, err)
		}
	}
	return i.out.noteCleared(group)
}

// clearPart fails if the server would reject the part's samples as deltas, so that nothing is deleted for them.
func (i *importer) clearPart(ctx context.Context, d *deleter, p *part) (err error) {
	from, err := p.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	return from.eachBlock(ctx, func(own ownSeries, span blockmerge.Span) error {
		own.finish()
		if from.hasDeltas() {
			if err := i.out.sender.to(p.tenant).checkDeltas(ctx); err != nil {
				return err
			}
		}
		err := d.delete(ctx, own, span.Min, span.Max)
		i.report.Replaced += d.take()
		return err
	})
}
