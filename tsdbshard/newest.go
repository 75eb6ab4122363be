package tsdbshard

// NewestTimes calls visit with the time (ms) of the newest sample of each series of a metric, or
// of the tenant if metric is empty. It reads only the series table, so a time may be later than
// the view. visit runs under the shard's read lock.
//
// Package replicas reaches this method by a type assertion, which keeps it out of the released API.
func (r *indexReader) NewestTimes(metric string, visit func(t int64)) {
	var series idList
	r.locked(func(t *table, tn *tenant) {
		if metric == "" {
			series = tn.series.snapshot(&t.slab, t.next)
		} else {
			series = t.seriesOfMetric(tn, metric)
		}
	})
	refs := series.runs()
	for more := refs.next(); more; {
		r.locked(func(t *table, _ *tenant) {
			for rows := 0; more && rows < rowsPerLock; rows++ {
				if row := t.row(refs.start); row.flags&rowKindMask != uint32(kindNone) {
					visit(row.time)
				}
				refs.start++
				more = refs.start < refs.end || refs.next()
			}
		})
	}
}
