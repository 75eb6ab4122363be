package router

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/kernel"
)

// planMessage returns a plan as a message. The numbers of functions, aggregations and
// operators are the same in both.
func planMessage(p *kernel.Plan) *nodeproto.Plan {
	m := &nodeproto.Plan{
		Start: p.Start, End: p.End, Step: p.Step, Window: p.Window, Offset: p.Offset, Oldest: p.Oldest,
		Function: nodeproto.Function(p.Function), Aggregation: nodeproto.Aggregation(p.Aggregation),
		Grouping: p.Grouping, Without: p.Without, Matchers: matcherMessages(p.Matchers),
		Top: uint32(p.Top), Bottom: p.Bottom, Parameter: p.Parameter, Long: p.Long,
	}
	for _, s := range p.Slices {
		m.Slices = append(m.Slices, s.After, s.UpTo)
	}
	for _, o := range p.Operations {
		m.Operations = append(m.Operations, &nodeproto.Operation{
			Operator: nodeproto.Operation_Operator(o.Operator), Constant: o.Constant, ConstantFirst: o.ConstantFirst, Bool: o.Bool,
		})
	}
	return m
}

// readPlan returns the plan of a message. If this binary does not know a part of the
// plan, the error is kernel.ErrNotTaken.
func readPlan(m *nodeproto.Plan) (*kernel.Plan, error) {
	p := &kernel.Plan{
		Start: m.GetStart(), End: m.GetEnd(), Step: m.GetStep(), Window: m.GetWindow(), Offset: m.GetOffset(), Oldest: m.GetOldest(),
		Function: kernel.Function(m.GetFunction()), Aggregation: kernel.Aggregation(m.GetAggregation()),
		Grouping: m.GetGrouping(), Without: m.GetWithout(), Top: int(m.GetTop()), Bottom: m.GetBottom(),
		Parameter: m.GetParameter(), Long: m.GetLong(),
	}
	known := nodeproto.Function_name[int32(m.GetFunction())] != "" && nodeproto.Aggregation_name[int32(m.GetAggregation())] != ""
	for _, o := range m.GetOperations() {
		known = known && nodeproto.Operation_Operator_name[int32(o.GetOperator())] != ""
		p.Operations = append(p.Operations, kernel.Operation{
			Operator: kernel.Operator(o.GetOperator()), Constant: o.GetConstant(), ConstantFirst: o.GetConstantFirst(), Bool: o.GetBool(),
		})
	}
	if !known {
		return nil, fmt.Errorf("a plan of a newer version: %w", kernel.OtherNode)
	}
	if p.Step <= 0 || p.End < p.Start && p.End != p.Start-p.Step || p.Steps() < 0 || p.Steps() > maxPlanSteps {
		return nil, fmt.Errorf("%w: a plan from %d to %d by %d", errMessage, p.Start, p.End, p.Step)
	}
	ends := m.GetSlices()
	if len(ends)%2 != 0 || !slices.IsSorted(ends) || len(ends) > 0 && !p.Function.HasStates() {
		return nil, fmt.Errorf("%w: the slices of a plan", errMessage)
	}
	for pair := range slices.Chunk(ends, 2) {
		p.Slices = append(p.Slices, kernel.Slice{After: pair[0], UpTo: pair[1]})
	}
	if p.Function == kernel.QuantileOverTime && !(p.Parameter >= 0 && p.Parameter <= 1) {
		return nil, fmt.Errorf("%w: quantile %v", errMessage, p.Parameter)
	}
	var err error
	p.Matchers, err = readMatcherMessages(m.GetMatchers())
	return p, err
}

func matcherMessages(matchers []*labels.Matcher) (all []*nodeproto.Matcher) {
	for _, m := range matchers {
		all = append(all, &nodeproto.Matcher{Type: nodeproto.Matcher_Type(m.Type), Name: []byte(m.Name), Value: []byte(m.Value)})
	}
	return all
}

func readMatcherMessages(messages []*nodeproto.Matcher) (all []*labels.Matcher, err error) {
	for _, m := range messages {
		if _, known := nodeproto.Matcher_Type_name[int32(m.GetType())]; !known {
			return nil, fmt.Errorf("%w: a matcher of type %v", errMessage, m.GetType())
		}
		made, err := labels.NewMatcher(labels.MatchType(m.GetType()), string(m.GetName()), string(m.GetValue()))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errMessage, err)
		}
		all = append(all, made)
	}
	return all, nil
}

// maxPlanSteps bounds the steps of another node's plan; it is far above what the API
// allows.
const maxPlanSteps = 1 << 24

// resultSender sends results in messages of about frameBytes.
type resultSender struct {
	send    func([]byte) error
	message nodeproto.EvaluateResponse
	bytes   int
	buffer  []byte
}

func (s *resultSender) flush() (err error) {
	if s.buffer, err = (proto.MarshalOptions{}).MarshalAppend(s.buffer[:0], &s.message); err != nil {
		return err
	}
	proto.Reset(&s.message)
	s.bytes = 0
	return s.send(s.buffer)
}

// result sends a result, or the fact that there is none.
func (s *resultSender) result(r *kernel.Result) error {
	if r == nil {
		s.message.End, s.message.NotTaken = true, true
		return s.flush()
	}
	for i := range r.Rows {
		if s.bytes >= frameBytes {
			if err := s.flush(); err != nil {
				return err
			}
		}
		row := &r.Rows[i]
		histograms, bytes := histogramMessages(row.Histograms)
		m := &nodeproto.Row{Values: row.Values, Carries: row.Carries, Counts: row.Counts, Histograms: histograms}
		row.Labels.Range(func(l labels.Label) { m.Labels = append(m.Labels, l.Name, l.Value) })
		s.message.Rows = append(s.message.Rows, m)
		s.bytes += bytes + row.Labels.Len()*32 + 8*(len(m.Values)+len(m.Carries)) + 4*len(m.Counts)
	}
	for _, states := range r.States {
		if s.bytes >= frameBytes {
			if err := s.flush(); err != nil {
				return err
			}
		}
		s.message.States, s.bytes = append(s.message.States, states), s.bytes+len(states)
	}
	s.message.End, s.message.WithStates, s.message.Variant = true, true, uint64(r.Variant)
	s.message.SamplesCounted, s.message.SamplesRead, s.message.Windows = r.Samples.Counted, r.Samples.Read, r.Samples.Windows
	return s.flush()
}

// readResult reads a result of a stream. It returns nil if the other node leaves the
// plan to this one.
func readResult(plan *kernel.Plan, room kernel.Room, recv func() ([]byte, error)) (*kernel.Result, error) {
	result, steps, stateBytes := new(kernel.Result), plan.Steps(), 0
	for {
		b, err := recv()
		if err != nil {
			return nil, err
		}
		var m nodeproto.EvaluateResponse
		if err := proto.Unmarshal(b, &m); err != nil {
			return nil, fmt.Errorf("%w: %w", errMessage, err)
		}
		if err := room.Reserve(len(m.GetRows()), steps); err != nil {
			return nil, err
		}
		for _, row := range m.GetRows() {
			r, err := readRow(row, plan, steps)
			if err != nil {
				return nil, err
			}
			result.Rows = append(result.Rows, r)
		}
		for _, states := range m.GetStates() {
			result.States, stateBytes = append(result.States, states), stateBytes+len(states)
		}
		if err := room.ReserveStates(stateBytes); err != nil {
			return nil, err
		}
		switch {
		case m.GetNotTaken(), m.GetEnd() && len(plan.Slices) > 0 && !m.GetWithStates():
			return nil, nil
		case m.GetEnd():
			result.Samples = kernel.Samples{Counted: m.GetSamplesCounted(), Read: m.GetSamplesRead(), Windows: m.GetWindows()}
			result.Variant = kernel.Variant(m.GetVariant())
			return result, nil
		}
	}
}

func readRow(m *nodeproto.Row, plan *kernel.Plan, steps int) (r kernel.Row, err error) {
	r.Partial = kernel.Partial{Values: m.GetValues(), Carries: m.GetCarries(), Counts: m.GetCounts()}
	if len(m.GetLabels())%2 != 0 || !r.Fits(plan.Aggregation, steps) {
		return r, fmt.Errorf("%w: a row that is not of the plan", errMessage)
	}
	if r.Histograms, err = readHistograms(m.GetHistograms(), steps); err != nil {
		return r, err
	}
	var b labels.ScratchBuilder
	for i := 0; i < len(m.GetLabels()); i += 2 {
		b.Add(m.GetLabels()[i], m.GetLabels()[i+1])
	}
	r.Labels = b.Labels()
	return r, nil
}
