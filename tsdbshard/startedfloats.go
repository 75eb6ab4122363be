package tsdbshard

import (
	"fmt"
	"math"

	"github.com/quorate/quorate/internal/query/selection"
)

// startedFloats is floatRows for the floats of a batch with start timestamps, as OTLP sends them. It is
// a loop of its own, so that other batches do not pay for them.
func (w *batchWriter) startedFloats(from int) error {
	b, table, live := w.batch, w.st.table, w.st.live
	s := newestSample{kind: kindFloat}
	var stored selection.Lifetime // the time of s, once a sample with that time was stored
	for i := from; i < len(b.Series); i++ {
		ref, t := w.ref(b.Series[i]), b.Timestamps[i]
		known := table.row(ref)
		isNewTime := stored == 0 || t != s.time
		usual := uint32(kindFloat)
		if s.start = b.StartTimestamps[i]; s.start != 0 {
			usual |= rowStarted
		}
		if t <= known.time || known.flags&(rowKindMask|rowStarted) != usual || isNewTime && !w.st.bounds.Range.Contains(t) {
			if err := w.float(i, ref); err != nil {
				return fmt.Errorf("float row %d: %w", i, err)
			}
			live = w.st.live
			continue
		}
		if isNewTime {
			w.stored(t)
			s.time, stored = t, w.st.lifetimes.clock.Lifetime(t, t)
		}
		w.st.lifetimes.add(ref, stored)
		newest := newestSample{time: known.time, bits: known.bits, kind: kindFloat}
		if s.start != 0 {
			start := &table.starts[ref>>pageBits][ref&pageMask]
			newest.start, *start = *start, s.start
		}
		s.bits = math.Float64bits(b.Values[i])
		known.time, known.bits = t, s.bits
		live.appendFloat(ref, &newest, &s)
		w.result.Floats++
	}
	return nil
}
