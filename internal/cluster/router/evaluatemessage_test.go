package router

import (
	"errors"
	"io"
	"math"
	"reflect"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/kernel"
)

func samplePlan() *kernel.Plan {
	return &kernel.Plan{
		Matchers: []*labels.Matcher{labels.MustNewMatcher(labels.MatchNotRegexp, "job", "a|b")},
		Start:    -3, End: 27, Step: 10, Function: kernel.LastOverTime, Window: 60_000, Offset: -5, Oldest: math.MinInt64,
		Operations:  []kernel.Operation{{Operator: kernel.LessOrEqual, Constant: math.Inf(1), ConstantFirst: true, Bool: true}},
		Aggregation: kernel.Max, Grouping: []string{"job"}, Without: true,
	}
}

func TestPlansGoThroughMessages(t *testing.T) {
	want := samplePlan()
	got, err := readPlan(planMessage(want))
	if err != nil {
		t.Fatal(err)
	}
	if got.Matchers[0].String() != want.Matchers[0].String() {
		t.Errorf("matcher %s, want %s", got.Matchers[0], want.Matchers[0])
	}
	got.Matchers = want.Matchers // which have compiled expressions
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPlansThatMakeNoSenseAreRefused(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*nodeproto.Plan)
		want   error
	}{
		"a function of a later version":  {func(p *nodeproto.Plan) { p.Function = 99 }, kernel.ErrNotTaken},
		"an operator of a later version": {func(p *nodeproto.Plan) { p.Operations[0].Operator = 99 }, kernel.ErrNotTaken},
		"no step":                        {func(p *nodeproto.Plan) { p.Step = 0 }, errMessage},
		"too many steps":                 {func(p *nodeproto.Plan) { p.End = math.MaxInt64 / 2 }, errMessage},
		"an expression that is none":     {func(p *nodeproto.Plan) { p.Matchers[0].Value = []byte("(") }, errMessage},
	} {
		t.Run(name, func(t *testing.T) {
			m := planMessage(samplePlan())
			tc.change(m)
			if _, err := readPlan(m); !errors.Is(err, tc.want) {
				t.Errorf("got %v, want %v", err, tc.want)
			}
		})
	}
}

// A large result takes several messages.
func TestResultsGoThroughMessages(t *testing.T) {
	plan := &kernel.Plan{End: 999, Step: 1, Aggregation: kernel.Sum}
	want := &kernel.Result{Samples: kernel.Samples{Counted: 7, Read: 6, Windows: 5}, Variant: 4}
	for i := range 200 {
		row := kernel.Row{Labels: labels.FromStrings("i", string(rune('a'+i)))}
		row.Partial = kernel.Partial{Values: make([]float64, 1000), Carries: make([]float64, 1000), Counts: make([]uint32, 1000)}
		row.Values[i], row.Counts[i] = kernel.Missing(), uint32(i)
		want.Rows = append(want.Rows, row)
	}
	var messages [][]byte
	s := resultSender{send: func(b []byte) error {
		messages = append(messages, append([]byte(nil), b...))
		return nil
	}}
	for _, r := range []*kernel.Result{want, nil, {}} {
		if err := s.result(r); err != nil {
			t.Fatal(err)
		}
	}
	if len(messages) < 4 {
		t.Errorf("%d messages", len(messages))
	}
	recv := func() ([]byte, error) {
		if len(messages) == 0 {
			return nil, io.EOF
		}
		b := messages[0]
		messages = messages[1:]
		return b, nil
	}
	got, err := readResult(plan, kernel.Room{}, recv)
	if err != nil {
		t.Fatal(err)
	}
	if !kernel.IsMissing(got.Rows[3].Values[3]) {
		t.Error("a missing value came as another")
	}
	for i := range got.Rows { // NaN is equal to nothing
		got.Rows[i].Values[i], want.Rows[i].Values[i] = 0, 0
	}
	if !reflect.DeepEqual(got.Rows, want.Rows) || got.Samples != want.Samples || got.Variant != want.Variant {
		t.Error("the result is another")
	}
	for _, want := range []bool{false, true} { // none, then one without rows
		if got, err = readResult(plan, kernel.Room{}, recv); err != nil || (got != nil) != want {
			t.Errorf("got %v, %v", got, err)
		}
	}
	if _, err := readResult(plan, kernel.Room{}, recv); !errors.Is(err, io.EOF) {
		t.Errorf("a stream that was cut off: %v", err)
	}
}

func FuzzReadResult(f *testing.F) {
	b, err := proto.Marshal(&nodeproto.EvaluateResponse{Rows: []*nodeproto.Row{{Labels: []string{"a", "b"}, Counts: []uint32{1, 2}}}, End: true})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		once := func() ([]byte, error) {
			defer func() { b = nil }()
			if b == nil {
				return nil, io.EOF
			}
			return b, nil
		}
		plan := &kernel.Plan{End: 1, Step: 1, Aggregation: kernel.Count}
		result, err := readResult(plan, kernel.Room{}, once)
		if err == nil && result != nil {
			if _, err := plan.Join([]*kernel.Result{result}, kernel.Room{}); err != nil {
				t.Fatal(err)
			}
		}
	})
}
