package promql

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

const (
	// exportSpan is the time that is read at once, in ms: a UTC day, as buckets have by
	// default. So the views of a long export are released one after the other, and an
	// import of the result writes to one bucket after the other.
	exportSpan = int64(24 * time.Hour / time.Millisecond)
	// mostAhead is how far samples may be ahead of the clock (buckets.future_bound), and
	// mostAge how old they may be (buckets.retention).
	mostAhead = 24 * time.Hour
	mostAge   = 101 * 365 * 24 * time.Hour
)

// exportShape is a text format for samples.
type exportShape interface {
	contentType() string
	// head returns the text before the first sample.
	head() []byte
	// append appends samples of one series, of which there is at least one.
	append(to []byte, of *sampletext.Run) []byte
}

// serveExport serves all samples of a selection in a shape, which it takes from the request.
func (a *API) serveExport(shapeOf func(*http.Request) (exportShape, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		e, err := a.parseExport(r)
		if err == nil {
			e.shape, err = shapeOf(r)
		}
		if err != nil {
			a.refuse(w, err)
			return
		}
		e.w = w
		read := directRead{name: "export", selectors: selectorsOf(r.Form), start: time.UnixMilli(e.mint), turns: a.exports}
		read.end = time.UnixMilli(min(e.maxt, a.config.Now().UnixMilli())) // the default end is later
		err = a.run(r.Context(), read, func(ctx context.Context) (int64, error) {
			err := e.run(queryctx.Streamed(ctx))
			return e.samples, err
		})
		switch {
		case errors.Is(err, errClientGone):
		case err != nil && e.begun:
			a.config.Logger.Warn("export aborted", "err", err)
			panic(http.ErrAbortHandler) // so that the client detects an incomplete response
		case err != nil:
			a.refuse(w, err)
		}
	}
}

// parseExport reads the parameters that all shapes have in common.
func (a *API) parseExport(r *http.Request) (*export, error) {
	if !r.ProtoAtLeast(1, 1) {
		return nil, quorate.Errorf(quorate.Invalid, "an export needs HTTP/1.1 or later, because a client of %s cannot tell an incomplete response from a complete one; a proxy such as nginx may need proxy_http_version 1.1", r.Proto)
	}
	if err := r.ParseForm(); err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "error parsing form values: %w", err)
	}
	selectors := selectorsOf(r.Form)
	if len(selectors) == 0 {
		return nil, quorate.Errorf(quorate.Invalid, "no match[] parameter provided: {__name__!=\"\"} selects all series with a name")
	}
	e := &export{source: a.source, rows: sampletext.MaxRows}
	var err error
	if e.selectors, err = a.parser.ParseMetricSelectors(selectors); err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: %w", "match[]", err)
	}
	now := a.config.Now()
	latest := now.Add(mostAhead).UnixMilli()
	if e.mint, err = timeParam(r, "start", time.UnixMilli(0)); err != nil {
		return nil, err
	}
	if e.maxt, err = timeParam(r, "end", time.UnixMilli(latest)); err != nil {
		return nil, err
	}
	if e.maxt < e.mint && r.Form.Get("end") != "" {
		return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: %s is before the start", "end", r.Form.Get("end"))
	}
	e.mint, e.maxt = max(e.mint, now.Add(-mostAge).UnixMilli()), min(e.maxt, latest)
	if text := r.Form.Get("max_rows_per_line"); text != "" {
		rows, err := strconv.Atoi(text)
		if err != nil || rows < 1 {
			return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: %q is not a positive number", "max_rows_per_line", text)
		}
		e.rows = min(rows, sampletext.MaxRows)
	}
	return e, nil
}

// export is one export under way.
type export struct {
	source     *queryable
	selectors  [][]*labels.Matcher
	mint, maxt int64
	shape      exportShape
	rows       int // maximum per run

	w       http.ResponseWriter
	text    []byte // not yet sent
	begun   bool   // some data was sent
	samples int64

	// done is the position in the current span up to which everything is in text or sent.
	done position
}

// position is the last sample that was exported: its series, and its time or
// math.MaxInt64 if that was the last one of the series.
type position struct {
	series labels.Labels
	time   int64
	some   bool // false at the start
}

// after returns the time after which a series is still to come, and whether it is.
func (p *position) after(series labels.Labels) (after int64, some bool) {
	if !p.some {
		return math.MinInt64, true
	}
	order := labels.Compare(series, p.series)
	if order == 0 {
		return p.time, p.time < math.MaxInt64
	}
	return math.MinInt64, order > 0
}

// run sends everything, one span of time after the other. It skips the spans without buckets,
// except the first: an empty export needs the warnings of a read too.
func (e *export) run(ctx context.Context) error {
	e.text = append(e.text, e.shape.head()...)
	stored := storedTimes(ctx, e.mint, e.maxt)
	for start := e.mint; start <= e.maxt; {
		next := start - start%exportSpan + exportSpan
		if err := e.sendSpan(ctx, start, min(next-1, e.maxt)); err != nil {
			return err
		}
		for len(stored) > 0 && stored[0].End <= next {
			stored = stored[1:]
		}
		if len(stored) == 0 {
			break
		}
		start = max(next, stored[0].Start)
	}
	if err := e.flush(ctx); err != nil {
		return err
	}
	e.sendLateWarnings(ctx)
	return nil
}

// sendSpan sends the samples of the closed range [mint, maxt]. If a node has gone that was
// read from, it continues where it was, since another has the same samples.
func (e *export) sendSpan(ctx context.Context, mint, maxt int64) error {
	e.done = position{}
	for lost := 0; ; lost++ {
		err := e.readSpan(ctx, mint, maxt)
		if err == nil || lost == mostLostViews || !queryctx.IsLostView(err) || ctx.Err() != nil {
			return err
		}
		forgetFailure(ctx)
	}
}

func (e *export) readSpan(ctx context.Context, mint, maxt int64) error {
	q := e.source.querier(mint, maxt)
	defer q.Close() //nolint:errcheck // all data has been read
	set := selectAny(ctx, q, true, &storage.SelectHints{Start: mint, End: maxt}, e.selectors)
	var runs sampletext.SeriesRuns
	var it chunkenc.Iterator
	for set.Next() {
		if err := ctx.Err(); err != nil {
			return err
		}
		series := set.At()
		after, some := e.done.after(series.Labels())
		if !some {
			continue
		}
		it = series.Iterator(it)
		if err := e.sendSeries(ctx, &runs, series.Labels(), it, after); err != nil {
			return err
		}
	}
	noteWarnings(ctx, set.Warnings())
	return set.Err()
}

// sendSeries sends the samples of a series after a time.
func (e *export) sendSeries(ctx context.Context, runs *sampletext.SeriesRuns, series labels.Labels, it chunkenc.Iterator, after int64) error {
	runs.Begin(series)
	through := after
	for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
		at := it.AtT()
		if at <= after {
			continue
		}
		if runs.IsFull(e.rows) {
			if err := e.send(ctx, runs, through); err != nil {
				return err
			}
		}
		if kind == chunkenc.ValFloat {
			_, v := it.At()
			runs.AddFloat(at, v)
		} else {
			runs.AddHistogram(it.AtFloatHistogram(runs.Scratch()))
		}
		e.samples++
		through = at
	}
	if err := it.Err(); err != nil {
		return err
	}
	return e.send(ctx, runs, math.MaxInt64)
}

// send adds runs to the text, which end at the time through.
func (e *export) send(ctx context.Context, runs *sampletext.SeriesRuns, through int64) error {
	for run := range runs.Take() {
		e.text = e.shape.append(e.text, run)
		if len(e.text) >= heldBack {
			if err := e.flush(ctx); err != nil {
				return err
			}
		}
	}
	e.done = position{runs.Series(), through, true}
	return nil
}

// flush sends the pending text. The time that the client takes is not the tenant's.
func (e *export) flush(ctx context.Context) error {
	defer hasWaited(ctx, time.Now())
	if !e.begun {
		e.begun = true
		e.w.Header().Set("Content-Type", e.shape.contentType())
		e.w.WriteHeader(http.StatusOK) // with the warnings until now
	}
	_, err := e.w.Write(e.text)
	e.text = e.text[:0]
	if err != nil {
		return errClientGone
	}
	return nil
}

// sendLateWarnings sends the warnings that came after the header as a trailer.
func (e *export) sendLateWarnings(ctx context.Context) {
	r, ok := requestOf(ctx)
	if !ok {
		return
	}
	all := http.Header{}
	r.writeWarnings(all)
	for _, text := range all.Values(WarningHeader) {
		if !slices.Contains(e.w.Header().Values(WarningHeader), text) {
			e.w.Header().Add(http.TrailerPrefix+WarningHeader, text)
		}
	}
}

// wholeExport makes an export fail if samples may be missing, unless the request sets another
// consistency. In a file, nobody would see the warning.
func (a *API) wholeExport(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		parameters, err := parametersOf(r)
		if err == nil && a.config.Consistent != nil && len(r.Header.Values(ConsistencyHeader)) == 0 && !parameters.Has(consistencyParameter) {
			r = r.Clone(r.Context())
			r.Header.Set(ConsistencyHeader, quorate.ConsistencyStrong.String())
		}
		next(w, r)
	}
}
