package benchmarks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestQueriesAreAskedForTheTimeOfTheWorkload(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, fmt.Sprint(r.URL.Path, " ", r.FormValue("time"), r.FormValue("start"), "-", r.FormValue("end"), " by ", r.FormValue("step"), r.FormValue("nocache")))
		fmt.Fprint(w, `"metric"`)
	}))
	defer server.Close()
	w := WorkloadConfig{Start: start, Rounds: 11, Interval: 15 * time.Second}
	for _, q := range []Query{{Path: "/api/v1/query"}, {Path: "/api/v1/query_range", Reload: Again}, {Path: "/api/v1/series"}, {Path: "/api/v1/query_range", Reload: MovingEnd}} {
		got, err := MeasureQuery(t.Context(), server.URL, q, w, 3, Processes{})
		if err != nil || got.Bytes != len(`"metric"`) || got.Median <= 0 {
			t.Errorf("%+v, %v", got, err)
		}
	}
	want := []string{
		"/api/v1/query 1700000150- by 1",
		"/api/v1/query_range 1700000000-1700000150 by 15",
		"/api/v1/series 1700000000-1700000150 by 1",
	}
	for i, a := range asked[:12] {
		if a != want[i/4] { // once to warm up, and three times
			t.Errorf("request %d is %q, want %q", i, a, want[i/4])
		}
	}
	for i, a := range asked[12:] {
		if want := fmt.Sprintf("/api/v1/query_range %d-%d by 15", 1700000000+15*i, 1700000075+15*i); a != want {
			t.Errorf("request %d with a moving end is %q, want %q", i, a, want)
		}
	}
}

func TestAQueryThatFailsIsAnError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "too much", http.StatusUnprocessableEntity)
	}))
	defer server.Close()
	_, err := MeasureQuery(t.Context(), server.URL, Queries()[0], WorkloadConfig{Rounds: 1}, 1, Processes{})
	if err == nil || !strings.Contains(err.Error(), "too much") {
		t.Errorf("got %v", err)
	}
}

func TestAnEmptyAnswerIsNotTimed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"status":"success","data":{"resultType":"matrix","result":[]}}`)
	}))
	defer server.Close()
	_, err := MeasureQuery(t.Context(), server.URL, Queries()[0], WorkloadConfig{Rounds: 1}, 1, Processes{})
	if err == nil || !strings.Contains(err.Error(), "no series") {
		t.Errorf("got %v", err)
	}
}
