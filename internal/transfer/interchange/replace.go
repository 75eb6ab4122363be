package interchange

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/prometheus/prometheus/storage"
)

// A replacing import processes groups of blocks that overlap in time, such as the
// in-order and the out-of-order samples of the same hours. The server's samples of all
// blocks in a group are deleted before the first is written. Otherwise, the deletion
// for one block would remove samples written for another.
//
// The steps are recorded in an order that is safe if the import is interrupted anywhere
// and repeated: first that the group is not written, then the deletion takes place,
// then it is recorded as done, then the group is written.

// groups returns the numbers of the blocks to import in order of time. Blocks that
// overlap in time are in one group; blocks outside the selection are left out.
func groups(blocks []BlockReport) (all [][]int) {
	end := int64(math.MinInt64)
	for n := range blocks {
		b := &blocks[n]
		if b.MinTime > b.MaxTime {
			continue
		}
		if len(all) == 0 || b.MinTime > end {
			all = append(all, nil)
		}
		last := len(all) - 1
		all[last] = append(all[last], n)
		end = max(end, b.MaxTime)
	}
	return all
}

// isCleared reports whether the deletion for a group is done.
func (i *importer) isCleared(group []int) bool {
	return !slices.ContainsFunc(group, func(n int) bool { return !i.record.Blocks[i.report.Blocks[n].ID].Cleared })
}

// startReplacing records that groups whose deletion is still to come are not written,
// whatever an earlier run did.
func (i *importer) startReplacing() {
	deletes := false
	for _, group := range groups(i.report.Blocks) {
		if i.isCleared(group) {
			continue
		}
		deletes = true
		for _, n := range group {
			b := &i.report.Blocks[n]
			delete(i.record.Blocks, b.ID)
			b.Earlier, b.Done = 0, false
		}
	}
	if deletes {
		i.state.forgetOthers(i.record, i.report.Blocks)
	}
}

// clear deletes the server's samples of the series in a group, within the time range of
// each block, unless that is already done.
func (i *importer) clear(ctx context.Context, d *deleter, group []int) error {
	if i.isCleared(group) {
		return nil
	}
	for _, n := range group {
		b := &i.report.Blocks[n]
		own, err := i.seriesOf(ctx, n)
		if err == nil {
			err = d.delete(ctx, own, b.MinTime, b.MaxTime)
		}
		i.report.Replaced += d.take()
		if err != nil {
			return fmt.Errorf("delete the series of block %s from %s to %s: %w", b.ID, formatTime(b.MinTime), formatTime(b.MaxTime), err)
		}
	}
	return i.out.noteCleared(group)
}

// seriesOf returns the series of a block as the server stores them. It fails if the server would
// reject them as deltas, so that nothing is deleted for them.
func (i *importer) seriesOf(ctx context.Context, n int) (own ownSeries, err error) {
	b, plan := &i.blocks[n], &i.report.Blocks[n]
	reader, err := b.open(ctx)
	if err != nil {
		return own, err
	}
	defer func() {
		if closeErr := reader.Close(); err == nil {
			err = closeErr
		}
	}()
	err = reader.attempt(ctx, func(ctx context.Context) error {
		own = ownSeries{}
		return reader.each(ctx, beforeExtension(i.selectors, b.external), 0, plan.MinTime, plan.MaxTime, func(series storage.ChunkSeries, _ uint64) error {
			own.add(extended(series.Labels(), b.external, i.builder))
			return nil
		})
	})
	own.finish()
	if err == nil && reader.hasDeltas() {
		err = i.out.sender.checkDeltas(ctx)
	}
	return own, err
}
