package interchange

import (
	"context"
	"errors"
	"fmt"
)

// errFound ends a read after the first series.
var errFound = errors.New("found a series")

// skipGap skips windows without samples. After an empty window it asks for more and
// more of them at once, because a range that starts in 1970 has a quarter of a million.
// It returns the number of skipped windows.
func (x *exporter) skipGap(ctx context.Context, windows []window) (passed int, err error) {
	for n := 2; passed < len(windows); n *= 2 {
		next := windows[passed:min(passed+n, len(windows))]
		some, err := x.hasSeries(ctx, next[0].start, next[len(next)-1].end-1)
		if err != nil {
			return 0, fmt.Errorf("read from %s: %w%s", x.cfg.Endpoint.name(), err, hint(err))
		}
		if some {
			break
		}
		for _, w := range next {
			if x.state.isDone(w) {
				x.report.Earlier++
			} else {
				x.report.Empty++
			}
		}
		x.state.addGap(next[0].start, next[len(next)-1].end)
		passed += len(next)
	}
	if passed == 0 {
		return 0, nil
	}
	return passed, x.state.save(x.cfg.Dir)
}

// hasSeries reports whether the server has anything to export in the closed range
// [mint, maxt] (ms).
func (x *exporter) hasSeries(ctx context.Context, mint, maxt int64) (some bool, err error) {
	of := selection{mint: mint, maxt: maxt, matchers: x.matchers, chunks: noChunks, partial: x.cfg.AllowIncomplete}
	return (&server{endpoint: &x.cfg.Endpoint, client: x.client, retrier: x.retrier}).has(ctx, of)
}
