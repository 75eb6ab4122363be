package kernel

import (
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// OverSeries evaluates a plan over a series set of Prometheus' storage interface. It is
// several times slower than an Evaluation and uses as little memory.
func (p *Plan) OverSeries(set storage.SeriesSet, of Room) (*Result, error) {
	s := &overSeries{plan: p, evaluator: NewEvaluator(p), row: make([]float64, p.Steps()), at: make(map[string]int)}
	s.names, s.except = p.Labels()
	slices.Sort(s.names)
	room := growing{Room: of, steps: len(s.row)}
	for set.Next() {
		if err := s.add(set.At()); err != nil {
			return nil, err
		}
		if err := room.to(len(s.result.Rows)); err != nil {
			return nil, err
		}
	}
	s.result.Warnings = set.Warnings()
	return &s.result, set.Err()
}

type overSeries struct {
	plan      *Plan
	evaluator *Evaluator
	names     []string
	except    bool

	it      chunkenc.Iterator
	columns Columns
	row     []float64
	key     []byte
	at      map[string]int // positions of the result's rows
	result  Result
}

func (s *overSeries) add(series storage.Series) error {
	if s.plan.DropsName() {
		s.result.Variant.add(variantOf(series.Labels()))
	}
	c := &s.columns
	c.Times, c.Values, c.Histograms = c.Times[:0], c.Values[:0], nil
	s.it = series.Iterator(s.it)
	for vt := s.it.Next(); vt != chunkenc.ValNone; vt = s.it.Next() {
		c.Times = append(c.Times, s.it.AtT())
		if vt == chunkenc.ValFloat {
			_, v := s.it.At()
			c.Values = append(c.Values, v)
			continue
		}
		if !s.plan.TakesHistograms() {
			return errHistograms
		}
		_, h := s.it.AtFloatHistogram(nil)
		c.Histograms = append(c.Histograms, h)
	}
	if err := s.it.Err(); err != nil {
		return err
	}
	c.Run++
	if c.Histograms != nil {
		return s.addHistograms(series.Labels())
	}
	s.result.Samples.Add(s.evaluator.Row(c, s.row))
	if s.plan.Aggregation == None && !slices.ContainsFunc(s.row, isThere) {
		return nil
	}
	s.rowOf(series.Labels()).add(s.plan.Aggregation, s.row)
	return nil
}

func (s *overSeries) addHistograms(ls labels.Labels) error {
	if len(s.columns.Values) > 0 { // mixed with floats
		return errHistograms
	}
	row, samples, err := s.evaluator.HistogramRow(&s.columns)
	if err != nil {
		return err
	}
	s.result.Samples.Add(samples)
	if slices.ContainsFunc(row, func(h *histogram.FloatHistogram) bool { return h != nil }) {
		s.rowOf(ls).addHistograms(row)
	}
	return nil
}

// rowOf returns the partial of a series' group.
func (s *overSeries) rowOf(ls labels.Labels) *Partial {
	if s.except {
		s.key = ls.BytesWithoutLabels(s.key, s.names...)
	} else {
		s.key = ls.BytesWithLabels(s.key, s.names...)
	}
	at, ok := s.at[string(s.key)]
	if !ok {
		at = len(s.result.Rows)
		s.at[string(s.key)] = at
		b := labels.NewBuilder(ls)
		if s.except {
			b.Del(s.names...)
		} else {
			b.Keep(s.names...)
		}
		s.result.Rows = append(s.result.Rows, Row{b.Labels(), s.plan.Aggregation.partial(len(s.row))})
	}
	return &s.result.Rows[at].Partial
}
