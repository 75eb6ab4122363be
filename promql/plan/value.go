package plan

import (
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/internal/model/labelorder"
	"github.com/quorate/quorate/tsdbshard/histograms"
	"github.com/quorate/quorate/tsdbshard/kernel"
)

// The memory of a series and of a value in Prometheus' form of a result, and in the response.
const resultSeriesBytes, resultValueBytes = 1024, 48

// resultLabelCopies is the memory for each byte of the widest labels, while a few series are escaped for the response.
const resultLabelCopies = 64

// minLentPoints is the size of a result from which Query.Points is worth the memory that it holds.
const minLentPoints = 4096

// valueOf returns the rows of the root as Prometheus' engine does.
func (p *Plan) valueOf(rows []row) (parser.Value, error) {
	values := countValues(rows)
	bytes := resultSeriesBytes*len(rows) + (resultValueBytes-valueBytes)*values + resultLabelCopies*widestLabels(rows)
	if p.query.Statement.Expr.Type() == parser.ValueTypeMatrix || p.query.Statement.Interval > 0 {
		bytes += sortBytes(rows)
	}
	if err := p.query.Take(bytes); err != nil {
		return nil, err
	}
	at, s := p.root.steps, p.query.Statement
	switch instant := s.Start.Equal(s.End) && s.Interval == 0; {
	case instant && s.Expr.Type() == parser.ValueTypeScalar:
		return upstream.Scalar{T: at.start, V: rows[0].Values[0]}, nil
	case instant && s.Expr.Type() == parser.ValueTypeVector:
		return appendVector(make(upstream.Vector, 0, len(rows)), rows, 0, at.start), nil
	}
	labelorder.Sort(rows, labelsOfRow)
	matrix := make(upstream.Matrix, len(rows))
	points := p.query.Points
	if points == nil || values < minLentPoints {
		points = func(n int) []upstream.FPoint { return make([]upstream.FPoint, n) }
	}
	for i := range rows {
		matrix[i] = seriesOf(&rows[i], at, points)
	}
	return matrix, nil
}

func widestLabels(rows []row) (bytes int) {
	for i := range rows {
		bytes = max(bytes, int(rows[i].Labels.ByteSize()))
	}
	return bytes
}

// appendVector appends the samples that rows have at a step.
func appendVector(dst upstream.Vector, rows []row, step int, time int64) upstream.Vector {
	for i := range rows {
		if v := valueAt(&rows[i], step); !kernel.IsMissing(v) {
			dst = append(dst, upstream.Sample{Metric: rows[i].Labels, T: time, F: v})
		} else if h := histogramAt(&rows[i], step); h != nil {
			dst = append(dst, upstream.Sample{Metric: rows[i].Labels, T: time, H: h.Copy()}) // callers may change it
		}
	}
	return dst
}

func seriesOf(r *row, at steps, points func(n int) []upstream.FPoint) upstream.Series {
	s := upstream.Series{Metric: r.Labels}
	if n := countValues([]row{{Values: r.Values}}); n > 0 {
		s.Floats = points(n)[:0]
	}
	for i, v := range r.Values {
		if !kernel.IsMissing(v) {
			s.Floats = append(s.Floats, upstream.FPoint{T: at.timeOf(r.First + i), F: v})
		}
	}
	copies := histograms.NewArena(len(r.Histograms))
	for i, h := range r.Histograms {
		if h != nil {
			s.Histograms = append(s.Histograms, upstream.HPoint{T: at.timeOf(r.First + i), H: copies.Copy(h)})
		}
	}
	return s
}

// rowsOfValue copies a result of Prometheus' engine, which uses its memory again.
func rowsOfValue(t *task, value parser.Value) (rows []row, err error) {
	switch v := value.(type) {
	case upstream.Scalar:
		return []row{{Values: []float64{v.V}}}, nil
	case upstream.Vector:
		for _, s := range v {
			if s.DropName && hasName(s.Metric) { // see overSubquery.restoresNames
				return nil, ErrLeftToEngine
			}
			r := t.newRow(s.Metric, t.all())
			put(&r, 0, s.F, s.H)
			rows = append(rows, r)
		}
	case upstream.Matrix:
		rows = make([]row, len(v))
		for i := 0; i < len(v) && err == nil; i++ {
			rows[i], err = rowOfSeries(t, &v[i])
		}
	}
	return withoutEmpty(rows), err
}

func rowOfSeries(t *task, s *upstream.Series) (row, error) {
	if s.DropName && hasName(s.Metric) {
		return row{}, ErrLeftToEngine
	}
	stepOf := func(time int64) int { return int((time - t.start) / t.step) }
	life := span{t.count(), 0}
	if n := len(s.Floats); n > 0 {
		life = span{stepOf(s.Floats[0].T), stepOf(s.Floats[n-1].T) + 1}
	}
	if n := len(s.Histograms); n > 0 {
		life = life.around(span{stepOf(s.Histograms[0].T), stepOf(s.Histograms[n-1].T) + 1})
	}
	if err := t.reserve(valueBytes * life.count()); err != nil {
		return row{}, err
	}
	r := t.newRow(s.Metric, life)
	for _, p := range s.Floats {
		put(&r, stepOf(p.T), p.F, nil)
	}
	for _, p := range s.Histograms {
		put(&r, stepOf(p.T), 0, p.H)
	}
	return r, nil
}
