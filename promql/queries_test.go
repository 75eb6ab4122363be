package promql_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	upstream "github.com/prometheus/prometheus/promql"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

// choice has the values of a parameter that Prometheus takes, and those that it rejects or that are odd.
type choice struct{ good, odd []string }

var (
	oddTimes     = []string{"", "x", "-1.5", "0", "1e17", "9.1e15", "1700000000.0004", apiv1.MinTime.Format(time.RFC3339Nano), apiv1.MaxTime.Format(time.RFC3339Nano)}
	oddDurations = []string{"", "x", "0", "-1", "0.0001", "1e10", "-1e10", "NaN", "1.5m"}

	choices = map[string]choice{
		"query": {
			[]string{
				"up", "1+1", `"<text>"`, "vector(1)", "absent_metric", "latency", "temperature", "up[1m]", "sum by (job) (rate(http_requests_total[5m]))",
				"rate(up[5m])", "histogram_quantile(2, latency)", "rate(up[5m]) or histogram_quantile(2, latency)",
			},
			[]string{"", "up{", "<\u2028\b\xff", "up + on() up", "max_over_time(up[1y:1ms])", "limitk(1, up)"},
		},
		"time":           {[]string{"1700000000", "1699999900.123", "2023-11-14T22:13:20Z", "2023-11-14T23:10:00.5+01:00"}, oddTimes[1:]},
		"start":          {[]string{"1699999400", "1699999900.123", "2023-11-14T22:10:00Z"}, oddTimes},
		"end":            {[]string{"1700000000", "2023-11-14T22:13:20.25Z"}, oddTimes},
		"step":           {[]string{"15", "1m", "7.5"}, append([]string{"0.01"}, oddDurations...)},
		"timeout":        {[]string{"", "600", "1h"}, []string{"x", "0", "-1", "1e10"}},
		"lookback_delta": {[]string{"", "10", "1h"}, oddDurations},
		"limit":          {[]string{"", "", "0", "1", "2", "100"}, []string{"x", "-1", "1.5", "9223372036854775807"}},
		"stats":          {[]string{"", "true"}, []string{""}},
		"match[]":        {[]string{"up", `{job="api"}`, "temperature", "absent_metric"}, []string{"", "{", `{job=""}`, "up+1"}},
		"label":          {[]string{"job", "__name__", "sensor.name", "U__sensor_2e_name", "absent"}, []string{"%FF", "U__"}},
		"starts":         {[]string{"", "true", "0"}, []string{"x"}},
	}

	storageFailures = []error{
		errors.New("broken"), context.Canceled, context.DeadlineExceeded, upstream.ErrQueryCanceled("storage"), upstream.ErrQueryTimeout("storage"),
		quorate.Errorf(quorate.Unavailable, "no leader"), quorate.Errorf(quorate.TooLarge, "large"), quorate.Errorf(quorate.Invalid, "wrong"),
		quorate.Errorf(quorate.Internal, "damaged"),
	}

	timings     = regexp.MustCompile(`Time":[-+.e0-9]+`)
	warningList = regexp.MustCompile(`"warnings":\["(.*?)"\]`)
)

func (c choice) pick(chance *rand.Rand) string {
	if chance.IntN(12) == 0 {
		return c.odd[chance.IntN(len(c.odd))]
	}
	return c.good[chance.IntN(len(c.good))]
}

// randomRequest returns a function that makes the same request each time.
func randomRequest(ctx context.Context, chance *rand.Rand) (_ func() *http.Request, description string) {
	form := url.Values{}
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		form.Set(name, choices[name].pick(chance))
	}
	form["match[]"] = append(form["match[]"], choices["match[]"].pick(chance))[:chance.IntN(3)]
	path := "/api/v1/" + []string{"query", "query_range", "query_exemplars", "labels", "label/" + form.Get("label") + "/values"}[chance.IntN(5)]
	posts := chance.IntN(2) == 0
	return func() *http.Request {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, path+"?"+form.Encode(), http.NoBody)
		if posts {
			r = httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(form.Encode()))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		r.Header.Set("X-Prometheus-Use-Start-Timestamps", form.Get("starts"))
		return r
	}, fmt.Sprint(path, " ", form)
}

// comparableBody leaves out the timings, and sorts the warnings, whose order is that of a map.
func comparableBody(answer *httptest.ResponseRecorder) string {
	return warningList.ReplaceAllStringFunc(timings.ReplaceAllString(answer.Body.String(), ""), func(list string) string {
		return fmt.Sprint(slices.Sorted(slices.Values(strings.Split(warningList.FindStringSubmatch(list)[1], `","`))))
	})
}

func TestOwnHandlersAnswerAsPrometheusDoes(t *testing.T) {
	s, ours := newServer(t)
	theirs, chance, codes := s.api.Theirs(), rand.New(rand.NewPCG(1, 2)), map[int]int{}
	for range 4000 {
		var failure error
		if chance.IntN(8) == 0 {
			failure = storageFailures[chance.IntN(len(storageFailures))]
		}
		s.store.fail(failure)
		request, description := randomRequest(t.Context(), chance)
		got, want := httptest.NewRecorder(), httptest.NewRecorder()
		ours.ServeHTTP(got, request())
		theirs.ServeHTTP(want, request())
		if want.Body.String() == `{"status":"success","data":null}` { // Grafana's health check of exemplars expects a list
			want.Body = bytes.NewBufferString(`{"status":"success","data":[]}`)
		}
		description += fmt.Sprint(", failure: ", failure)
		require.Equal(t, comparableBody(want), comparableBody(got), description)
		require.Equal(t, want.Code, got.Code, description)
		for name, values := range want.Header() {
			require.Subset(t, got.Header()[name], values, "%s of %s", name, description)
		}
		codes[got.Code]++
	}
	require.Equal(t, []int{200, 204, 400, 422, 499, 500, 503}, slices.Sorted(maps.Keys(codes)))
	require.Equal(t, s.store.opened.Load(), s.store.closed.Load())
}
