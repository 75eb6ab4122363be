package promql

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/stats"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"
)

// matrixOf returns this many series of 20,000 samples, and an empty one.
func matrixOf(series int) upstream.Matrix {
	matrix := upstream.Matrix{{Metric: labels.FromStrings("empty", `"result":[]`)}}
	for i := range series {
		s := upstream.Series{Metric: labels.FromStrings("series", fmt.Sprint(i)), Floats: make([]upstream.FPoint, 20_000)}
		for t := range s.Floats {
			s.Floats[t] = upstream.FPoint{T: int64(t) * 1000, F: float64(t) / 7}
		}
		matrix = append(matrix, s)
	}
	return matrix
}

func vectorOf(series int) upstream.Vector {
	vector := make(upstream.Vector, series)
	for i := range vector {
		vector[i] = upstream.Sample{Metric: labels.FromStrings("series", fmt.Sprint(i)), T: 1000, F: float64(i)}
	}
	return vector
}

// answerOf returns the data that upstream's handler passes to a codec.
func answerOf(value parser.Value, r *request, param string) *apiv1.Response {
	ctx := withRequest(context.Background(), r)
	s := renderStats(ctx, &stats.Statistics{Timers: stats.NewQueryTimers(), Samples: stats.NewQuerySamples(false)}, param)
	return &apiv1.Response{
		Status: "success", Warnings: []string{"a warning"}, Infos: []string{"an info"},
		Data: &apiv1.QueryData{ResultType: value.Type(), Result: value, Stats: s},
	}
}

func TestAnAnswerInPiecesIsUpstreams(t *testing.T) {
	waiting := &request{ended: func() error { return nil }}
	odd := upstream.Series{Metric: labels.FromStrings("text", "<\"\n\u2028é")}
	for i, v := range []float64{0, 0, math.Copysign(0, -1), -3, 1<<53 - 1, 1 << 62, 1e21, 1e-7, 1e-7, math.NaN(), math.Inf(1), math.Inf(-1)} {
		odd.Floats = append(odd.Floats, upstream.FPoint{T: []int64{0, -1500, 7, -math.MaxInt64}[i%4], F: v})
	}
	mixed := upstream.Series{Floats: odd.Floats, Histograms: []upstream.HPoint{{T: 1, H: &histogram.FloatHistogram{Count: 1}}}}
	for name, value := range map[string]parser.Value{
		"odd numbers": upstream.Matrix{odd, mixed, odd},
		"nothing":     upstream.Matrix{}, "one piece": matrixOf(1), "pieces": matrixOf(8), "a vector": vectorOf(1), "a vector in pieces": vectorOf(120_000), "a scalar": upstream.Scalar{V: 2},
	} {
		for _, param := range []string{"", "all"} {
			t.Run(name+" "+param, func(t *testing.T) {
				sent := httptest.NewRecorder()
				waiting.response = sent
				response := answerOf(value, waiting, param)
				got, err := codec{}.Encode(response)
				if err != nil {
					t.Fatal(err)
				}
				got = append(sent.Body.Bytes(), got...)
				response.Data, _ = withoutRequest(response.Data.(*apiv1.QueryData))
				want, err := apiv1.JSONCodec{}.Encode(response)
				if err != nil {
					t.Fatal(err)
				}
				if string(got) != string(want) {
					t.Errorf("%d bytes are not upstream's %d:\n%.300s\n%.300s", len(got), len(want), got, want)
				}
			})
		}
	}
}

func TestTheAnswerOfACancelledRequestIsNotEncoded(t *testing.T) {
	looks := 0
	r := &request{response: httptest.NewRecorder(), ended: func() error {
		if looks++; looks > 2 {
			return context.Canceled
		}
		return nil
	}}
	got, err := codec{}.Encode(answerOf(matrixOf(100), r, ""))
	if err != nil || len(got) > 0 {
		t.Errorf("answer has %d bytes, error %v; want neither", len(got), err)
	}
	if looks != 3 {
		t.Errorf("%d looks at a request that was cancelled at the third", looks)
	}
	// Upstream's handler treats an empty encoding as a success.
	w := httptest.NewRecorder()
	(&response{ResponseWriter: w, request: r}).WriteHeader(http.StatusOK)
	if w.Code != statusClientClosed {
		t.Errorf("status is %d, want %d", w.Code, statusClientClosed)
	}
	defer func() {
		if got, _ := recover().(error); !errors.Is(got, http.ErrAbortHandler) {
			t.Errorf("an answer that has begun ends with %v, want an aborted connection", got)
		}
	}()
	(&response{ResponseWriter: w, request: r, begun: true}).WriteHeader(http.StatusOK)
}

func BenchmarkEncode(b *testing.B) {
	response := answerOf(matrixOf(50), &request{response: new(httptest.ResponseRecorder), ended: func() error { return nil }}, "")
	for b.Loop() {
		if _, err := (codec{}).Encode(response); err != nil {
			b.Fatal(err)
		}
	}
}
