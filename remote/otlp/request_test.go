package otlp

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/otlptranslator"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/wire"
)

// numberPoint returns a valid point of a gauge or a sum with further fields.
func numberPoint(fields ...string) string {
	return message(1, fixed(3, testTime), double(4, 1), strings.Join(fields, ""))
}

func TestASeriesKeepsItsKey(t *testing.T) {
	keyOf := func(s Settings, host string, fields ...string) wire.SeriesKey {
		resource := stringAttribute(1, serviceName, "shop") + stringAttribute(1, "host", host)
		return mustTranslate(t, s, requestOf(resource, metricOf("m", gauge, 0, numberPoint(fields...)))).keys[0]
	}
	a, b := stringAttribute(7, "a.a", "1"), stringAttribute(7, "b", "2")
	key := keyOf(Settings{}, "h1", a, b)
	if keyOf(Settings{}, "h2", b, double(4, 7), a) != key {
		t.Error("the key depends on the translator, the order of attributes, the value, or a resource attribute that is no label")
	}
	if keyOf(Settings{TranslationStrategy: otlptranslator.NoTranslation}, "h1", a, b) == key {
		t.Error("the key does not depend on the settings")
	}
}

func TestTheValuesOfARepeatedKeyAreJoined(t *testing.T) {
	one, two := stringAttribute(7, "k", "1"), stringAttribute(7, "k", "2")
	x := mustTranslate(t, Settings{TranslationStrategy: otlptranslator.NoTranslation}, requestOf("", metricOf("m", gauge, 0, numberPoint(one, two), numberPoint(two, one))))
	if !strings.HasSuffix(x.samples[0].labels, "1;2") || !strings.HasSuffix(x.samples[1].labels, "2;1") || x.Warning == "" {
		t.Errorf("%v, warning %q", x.samples, x.Warning)
	}
}

func TestEachStoredDeltaStartsBeforeItsTime(t *testing.T) {
	delta := func(start, end float64) string { // ms
		return message(1, fixed(2, uint64(start*millisecond)), fixed(3, uint64(end*millisecond)), double(4, 1))
	}
	for name, tc := range map[string]struct {
		kind          metricKind
		points        string
		stored, cause string
	}{
		"two in a row":            {sum, delta(10, 20.5) + delta(20.5, 30), "10-20:1 20-30:1", ""},
		"within a millisecond":    {sum, delta(20.2, 20.5) + delta(20.5, 30), "19-20:1 20-30:1", ""},
		"ending in the same one":  {sum, delta(20.2, 20.5) + delta(10, 20.2), "10-20:2 10-20:2", ""},
		"one of them twice":       {sum, delta(10, 20.2) + delta(20.2, 20.5) + delta(20.2, 20.5), "10-20:2 10-20:2 10-20:2", ""},
		"a repetition":            {sum, delta(20.2, 20.5) + delta(20.2, 20.5), "19-20:1 19-20:1", ""},
		"histograms in the same":  {exponentialHistogram, delta(10, 20.2) + delta(20.2, 20.5), "10-20:0", "same millisecond"},
		"no start":                {sum, delta(0, 20), "19-20:1", ""},
		"a start at its time":     {sum, delta(20, 20) + delta(20, 30), "19-20:1 20-30:1", ""},
		"the same after another":  {sum, delta(20, 20) + delta(10, 20), "10-20:2 10-20:2", ""},
		"a start after its time":  {sum, delta(21, 20), "19-20:1", ""},
		"no value needs no start": {sum, message(1, fixed(3, 20*millisecond), integer(8, 1)), "0-20:NaN", ""},
	} {
		x := mustTranslate(t, Settings{}, requestOf("", metricOf("m", tc.kind, deltaTemporality, tc.points)))
		var stored []string
		for _, s := range x.samples {
			stored = append(stored, fmt.Sprintf("%d-%d:%v", s.start, s.t, math.Float64frombits(s.bits)))
		}
		if strings.Join(stored, " ") != tc.stored || !strings.Contains(x.Reason, tc.cause) || (x.Rejected == 1) != (tc.cause != "") {
			t.Errorf("%s: %v, %+v", name, stored, x.Outcome)
		}
	}
}

func TestMarkedDeltasTellTheirSendersApart(t *testing.T) {
	name, hostA, hostB := stringAttribute(1, serviceName, "shop"), stringAttribute(1, "host", "a"), stringAttribute(1, "host", "b")
	first := func(resources ...string) sample {
		hooks, body := allowAll(), ""
		for _, resource := range resources {
			body += requestOf(resource, metricOf("m", sum, deltaTemporality, numberPoint(fixed(2, testTime-1e9))))
		}
		x, err := translate(NewTranslator(Settings{}, 0), body, hooks, map[wire.SeriesKey]string{})
		if err != nil {
			t.Fatal(err)
		}
		return x.samples[0]
	}
	a, b := first(name+hostA), first(name+hostB)
	if a.start != a.t-1000 || !deltamark.OfTwoSenders(a.marked, b.marked) || a.marked != first(hostA+name).marked {
		t.Errorf("%v and %v", a, b)
	}
}

// deltaOf returns a ResourceMetrics of a host with deltas of the sum m that have one interval.
func deltaOf(host string, values ...float64) string {
	var points string
	for _, v := range values {
		points += numberPoint(fixed(2, testTime-1e9), double(4, v))
	}
	return requestOf(stringAttribute(1, serviceName, "shop")+stringAttribute(1, "host", host), metricOf("m", sum, deltaTemporality, points))
}

// markedValues returns the values of the sum m in a body, and the number of different starts that they have.
func markedValues(t *testing.T, body string) (values []float64, starts int) {
	t.Helper()
	hooks, seen := allowAll(), map[int64]bool{}
	x, err := translate(NewTranslator(Settings{}, 0), body, hooks, map[wire.SeriesKey]string{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range x.samples {
		if deltamark.IsMarked(s.marked) && !strings.Contains(s.labels, "unrelated") {
			values, seen[s.marked] = append(values, math.Float64frombits(s.bits)), true
		}
	}
	return values, len(seen)
}

// The write path reports samples that differ only in their start.
func TestOnlyDeltasThatDifferAreAdded(t *testing.T) {
	for name, tc := range map[string]struct {
		body   string
		total  float64
		starts int
	}{
		"different":                  {deltaOf("a", 3) + deltaOf("b", 4), 7, 1},
		"different, and one twice":   {deltaOf("a", 3) + deltaOf("b", 4) + deltaOf("b", 4), 7, 1},
		"equal":                      {deltaOf("a", 5) + deltaOf("b", 5), 5, 2},
		"equal, and a third":         {deltaOf("a", 5) + deltaOf("b", 5) + deltaOf("c", 1), 6, 2},
		"equal, and another of one":  {deltaOf("a", 5) + deltaOf("b", 5) + deltaOf("a", 1), 6, 2},
		"the same, of the other one": {deltaOf("a", 5) + deltaOf("b", 5) + deltaOf("b", 1), 6, 2},
	} {
		if values, starts := markedValues(t, tc.body); slices.Min(values) != tc.total || slices.Max(values) != tc.total || starts != tc.starts {
			t.Errorf("%s: the values are %v, with %d starts; want %v with %d", name, values, starts, tc.total, tc.starts)
		}
	}
}

func TestOtherDeltasOfARequestDoNotDecideWhatIsAdded(t *testing.T) {
	withoutStart := requestOf("", metricOf("unrelated", sum, deltaTemporality, numberPoint()))
	for name, tc := range map[string]struct {
		body string
		want []float64
	}{
		"two equal resources": {deltaOf("a", 3) + deltaOf("a", 4), []float64{7, 7}},
		"one resource":        {deltaOf("a", 3, 4), []float64{3, 4}},
	} {
		for _, body := range []string{tc.body, tc.body + withoutStart, withoutStart + tc.body} {
			if values, _ := markedValues(t, body); !slices.Equal(values, tc.want) {
				t.Errorf("%s: the values are %v, want %v", name, values, tc.want)
			}
		}
	}
}

// The hook marks a tenant for good.
func TestOnlyDeltasThatCanBeStoredAreAdmitted(t *testing.T) {
	valid := requestOf("", metricOf("m", sum, deltaTemporality, numberPoint(fixed(2, testTime-1e9))))
	withoutTime := requestOf("", metricOf("m", sum, deltaTemporality, numberPoint(fixed(3, 0))))
	for body, want := range map[string]int{valid + valid: 1, valid + "\x0a": 0, withoutTime: 0} {
		hooks, calls := allowAll(), 0
		hooks.AdmitDeltas = func() error { calls++; return nil }
		if _, err := translate(NewTranslator(Settings{}, 0), body, hooks, map[wire.SeriesKey]string{}); calls != want {
			t.Errorf("%q: %d calls, %v", body, calls, err)
		}
	}
}

func TestCustomBucketsOfValidPointsAreValid(t *testing.T) {
	for name, buckets := range map[string]string{
		"no buckets":     "",
		"the bound +Inf": fixed(6, 3) + fixed(6, 7) + fixed(6, 0) + double(7, 1) + double(7, math.Inf(1)),
	} {
		point := message(1, fixed(3, testTime), fixed(4, 10), double(5, 25), buckets)
		x := mustTranslate(t, Settings{ConvertHistogramsToNHCB: true}, requestOf("", metricOf("m", explicitHistogram, cumulativeTemporality, point)))
		if h, _, err := wire.DecodeHistogram([]byte(x.samples[0].histogram)); err != nil || h.Validate() != nil || h.Count != 10 || h.Sum != 25 {
			t.Errorf("%s: %v, %v", name, h, err)
		}
	}
}

func TestBucketsWithTheSameBoundAreOneSeries(t *testing.T) {
	point := message(1, fixed(3, testTime), fixed(4, 10), fixed(6, 3), fixed(6, 4), fixed(6, 3), double(7, 1), double(7, 1))
	x := mustTranslate(t, Settings{}, requestOf("", metricOf("m", explicitHistogram, cumulativeTemporality, point)))
	var values []float64
	for _, s := range x.samples {
		values = append(values, math.Float64frombits(s.bits))
	}
	if want := []float64{10, 7, 10}; !slices.Equal(values, want) {
		t.Errorf("the count and the buckets are %v, want %v", values, want)
	}
}

func TestAZeroThresholdIsKeptUnlessThatWouldLowerTheStoredOne(t *testing.T) {
	const start = testTime/millisecond - 1000
	for _, c := range []struct {
		identitiesFrom int64
		sent, want     float64
	}{
		{0, 0, 0}, {0, 0x1p-128, 0x1p-128}, {0, -1, 0}, {0, math.NaN(), 0}, {start, 0, 0},
		{start + 1, 0, 1e-128}, {start + 1, 0x1p-128, 1e-128}, {start + 1, 0.001, 0.001}, {Never, 0, 1e-128},
	} {
		point := message(1, fixed(2, start*millisecond), fixed(3, testTime), fixed(4, 2), fixed(7, 2), double(14, c.sent))
		x := translateUnder(t, Naming{IdentitiesFrom: c.identitiesFrom}, requestOf("", metricOf("m", exponentialHistogram, cumulativeTemporality, point)))
		if h, _, err := wire.DecodeHistogram([]byte(x.samples[0].histogram)); err != nil || h.ZeroThreshold != c.want {
			t.Errorf("%v: %v, %v", c, h, err)
		}
	}
}

func TestALargeRequestHasSeveralParts(t *testing.T) {
	var points []string
	for i := range 70 {
		points = append(points, message(1, fixed(3, testTime), stringAttribute(7, "z", strconv.Itoa(i)), strings.Repeat(message(6), 998)))
	}
	x := mustTranslate(t, Settings{}, requestOf("", metricOf("m", summary, 0, points...)))
	if x.parts != 2 || len(x.samples) != 70_000 {
		t.Fatalf("%d samples in %d parts", len(x.samples), x.parts)
	}
	for i, s := range x.samples {
		if !strings.HasSuffix(s.labels, strconv.Itoa(i/1000)) {
			t.Fatalf("sample %d is %v", i, s)
		}
	}
}

func TestBadBodiesAreRejectedInLittleMemory(t *testing.T) {
	ofPoint := func(kind metricKind, fields string) string {
		return requestOf("", metricOf("m", kind, cumulativeTemporality, numberPoint(fields)))
	}
	ofValue := func(v string) string { return ofPoint(gauge, message(7, message(1, "k"), message(2, v))) }
	var arrays, maps string
	for range 1000 {
		arrays, maps = message(arrayValue, message(1, arrays)), message(mapValue, message(1, message(2, maps)))
	}
	const many = 1 << 20
	long, bounds := strings.Repeat("x", many), strings.Repeat("\x00", 8*5000)
	hugeJob, hugeInfo := stringAttribute(1, serviceName, long), stringAttribute(1, serviceName, "j")+stringAttribute(1, "k", long)
	for name, tc := range map[string]struct {
		body string
		want error
	}{
		"a length beyond the end":   {ofPoint(gauge, "\x3a"+uvarint(math.MaxUint64)), errMalformed},
		"a cut number":              {ofPoint(gauge, fixed(2, 1)[:8]), errMalformed},
		"a cut value":               {ofValue("\x0a\x05x"), errMalformed},
		"a cut bound":               {ofPoint(explicitHistogram, message(7, "seven..")), errMalformed},
		"a cut count":               {ofPoint(exponentialHistogram, message(8, message(2, "\x80"))), errMalformed},
		"a short trace ID":          {ofPoint(sum, message(5, message(5, "abc"))), errMalformed},
		"a wrong wire type":         {ofPoint(gauge, integer(3, 1)), errMalformed},
		"nested groups":             {strings.Repeat("\x7b", many), errTag},
		"nested arrays":             {ofValue(arrays), ErrNesting},
		"nested maps":               {ofValue(maps), ErrNesting},
		"points":                    {requestOf("", metricOf("m", gauge, 0, strings.Repeat(message(1), MaxMessages))), ErrMessages},
		"points times quantiles":    {requestOf("", metricOf("m", summary, 0, strings.Repeat(numberPoint(strings.Repeat(message(6), 1000)), 2200))), ErrMessages},
		"points times attributes":   {requestOf("", metricOf("m", gauge, 0, strings.Repeat(numberPoint(strings.Repeat(message(7), 1000)), 2200))), ErrMessages},
		"attributes":                {ofPoint(gauge, strings.Repeat(message(7), many)), errList},
		"values":                    {ofValue(message(arrayValue, strings.Repeat(message(1), many))), errList},
		"bounds":                    {ofPoint(explicitHistogram, message(7, long)), errList},
		"buckets":                   {ofPoint(exponentialHistogram, message(8, message(2, long))), errList},
		"quantiles":                 {ofPoint(summary, strings.Repeat(message(6), many)), errList},
		"exemplars":                 {ofPoint(sum, strings.Repeat(message(5, double(3, 1)), 2*maxList)), errList},
		"a value that JSON expands": {ofValue(message(arrayValue, message(1, message(stringValue, long, long)))), errAttributes},
		"a resource times points":   {requestOf(hugeJob, metricOf("m", gauge, 0, strings.Repeat(numberPoint(), 5000))), errLabels},
		"a resource times buckets":  {requestOf(hugeJob, metricOf("m", explicitHistogram, 2, numberPoint(message(6, bounds), message(7, bounds)))), errLabels},
		"a resource times years":    {requestOf(hugeInfo, metricOf("m", gauge, 0, numberPoint(), numberPoint(fixed(3, 1)))), errLabels},
	} {
		body, hooks, reserved := []byte(tc.body), allowAll(), uint64(0)
		hooks.Reserve = func(bytes int64) error { reserved += uint64(bytes); return nil }
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := NewTranslator(Settings{}, 0).Parse(body, hooks)
		runtime.ReadMemStats(&after)
		// The total includes what growing lists have left behind, which the race detector doubles.
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, tc.want) || allocated > min(64<<20, 4*reserved+1<<20) {
			t.Errorf("%s: %v, after allocating %d bytes and reserving %d", name, err, allocated, reserved)
		}
	}
}

func TestLabelsNeedNoFurtherMemory(t *testing.T) {
	var attributes []string
	for i := range 1000 {
		attributes = append(attributes, stringAttribute(7, fmt.Sprint("k", i), "v"))
	}
	hooks, answer := allowAll(), error(nil)
	hooks.Reserve = func(int64) error { return answer }
	r, err := NewTranslator(Settings{}, 0).Parse([]byte(requestOf("", metricOf("m", gauge, 0, numberPoint(attributes...)))), hooks)
	if err != nil || !r.Next() {
		t.Fatal(err)
	}
	defer r.Close()
	answer = quorate.Errorf(quorate.Unavailable, "full")
	r.Emit(noSink{})
	if n := strings.Count(string(r.AppendLabels(nil, 0)), "v"); n != len(attributes) {
		t.Errorf("the series has %d of its labels", n)
	}
}

func TestParsingStopsWhenThereIsNoMemory(t *testing.T) {
	full, hooks := quorate.Errorf(quorate.Unavailable, "full"), allowAll()
	var reserved []int64
	hooks.Reserve = func(bytes int64) error {
		if reserved = append(reserved, bytes); len(reserved) > 2 {
			return full
		}
		return nil
	}
	_, err := NewTranslator(Settings{}, 0).Parse([]byte(requestOf("", metricOf("m", gauge, 0, strings.Repeat(numberPoint(), 5000)))), hooks)
	if !errors.Is(err, full) || len(reserved) != 3 || slices.Min(reserved) <= 0 {
		t.Errorf("%v, after reserving %v", err, reserved)
	}
}
