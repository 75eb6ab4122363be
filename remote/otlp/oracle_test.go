package otlp

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/otlptranslator"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	upstream "github.com/prometheus/prometheus/storage/remote/otlptranslator/prometheusremotewrite"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/testing/testsize"
)

// The oracle is Prometheus' translator. These are the deliberate differences, which the code below cites:
//
//  1. A point that Prometheus fails on is rejected alone, and does not count for target_info. Prometheus also drops
//     the later points of its metric. One without a temporality is rejected too, where Prometheus only warns.
//  2. A point without a value, without a time, or with a time after 2262 is rejected.
//  3. A delta without a start in an earlier millisecond than its time starts a millisecond before that. One within a
//     millisecond also causes a warning. Starts are compared without marks.
//  4. An exponential histogram whose bucket indexes overflow is rejected.
//  5. An invalid key rejects its point with every strategy. In a resource, it is dropped with a warning.
//  6. An exemplar without a value is dropped. One without a time gets that of its point.
//  7. With custom buckets, a histogram without buckets gets one, and a last bound of +Inf is dropped.
//     Without them, buckets in a row with the same bound are merged.
//  8. target_info has at most about maxTargetInfo samples. A sample may repeat if two resources are encoded
//     differently but have the same labels.
//  9. A metric without a type causes a warning and no error, one without points neither. Keys that collide always
//     cause a warning. All texts are our own.
//  10. Requests over the limits in errors.go are rejected, and so are groups and tags of more than 32 bits.
//     Fields that have no effect are not checked.
//  11. In a series from before format 20, a zero threshold that is not above 2^-128 becomes 1e-128. The comparison is of such series.
//
// Requests with one of the following are not compared; other tests cover them.
//
//  12. The values of a key that a list has twice are joined in their order. Prometheus does that only if it escapes
//     names, and its sort is stable only up to 12 attributes.
//  13. Deltas of a series that end in the same millisecond are merged.
//  14. A resource may get a derived instance and further labels, and a point's job and instance may be renamed. The comparison
//     turns that off.
type oracle struct {
	storage.AppenderV2
	translation

	t        *testing.T
	settings upstream.Settings
	times    timeSpan
	// mustWarn and mayWarn are about Outcome.Warning.
	mustWarn, mayWarn bool
	incomparable      bool
	// anyShort means that a delta that stays lies within a millisecond.
	anyDelta, anyShort bool
}

func askOracle(t *testing.T, s Settings, metrics pmetric.Metrics) *oracle {
	t.Helper()
	c := config.DefaultOTLPConfig
	c.PromoteResourceAttributes, c.IgnoreResourceAttributes = s.PromoteResourceAttributes, s.IgnoreResourceAttributes
	c.PromoteAllResourceAttributes = s.PromoteAllResourceAttributes
	o := &oracle{t: t, translation: translation{metadata: map[[4]string]bool{}}, settings: upstream.Settings{
		AddMetricSuffixes: s.TranslationStrategy.ShouldAddSuffixes(), AllowUTF8: !s.TranslationStrategy.ShouldEscape(),
		PromoteResourceAttributes: upstream.NewPromoteResourceAttributes(c), KeepIdentifyingResourceAttributes: s.KeepIdentifyingResourceAttributes,
		ConvertHistogramsToNHCB: s.ConvertHistogramsToNHCB, PromoteScopeMetadata: s.PromoteScopeMetadata, AllowDeltaTemporality: true,
		LabelNameUnderscoreSanitization: c.LabelNameUnderscoreSanitization, LabelNamePreserveMultipleUnderscores: c.LabelNamePreserveMultipleUnderscores,
	}}
	for _, resource := range metrics.ResourceMetrics().All() {
		if !o.dropInvalidKeys(resource.Resource().Attributes()) {
			o.mustWarn = true
		}
		for _, scope := range resource.ScopeMetrics().All() {
			scope.Metrics().RemoveIf(func(m pmetric.Metric) bool { return o.prepareMetric(m) == 0 })
		}
	}
	perResource := max(maxTargetInfo/max(metrics.ResourceMetrics().Len(), 1), 2) // 8
	o.settings.LookbackDelta = max(5*time.Minute, 2*time.Duration((o.times.latest-o.times.earliest)/uint64(perResource)+1))
	warnings, err := upstream.NewPrometheusConverter(o).FromMetrics(t.Context(), metrics, o.settings)
	if err != nil {
		t.Fatal(err)
	}
	o.mustWarn = o.mustWarn || len(warnings) > 0 || o.anyShort
	o.incomparable = o.incomparable || o.anyDelta && haveCollision(o.samples) // 13
	return o
}

// haveCollision reports whether a series has two samples at one time. It ignores the target_info of a resource,
// which has no start. A sender's own deltas may have that name too.
func haveCollision(samples []sample) bool {
	seen := map[string]bool{}
	return slices.ContainsFunc(samples, func(s sample) bool {
		if s.start == 0 && strings.Contains(s.labels, "target_info") {
			return false
		}
		key := fmt.Sprint(s.t, " ", s.labels)
		collides := seen[key]
		seen[key] = true
		return collides
	})
}

// dropInvalidKeys reports whether all keys were valid (5).
func (o *oracle) dropInvalidKeys(attributes pcommon.Map) bool {
	namer := otlptranslator.LabelNamer{UTF8Allowed: o.settings.AllowUTF8, UnderscoreLabelSanitization: true, PreserveMultipleUnderscores: true} //nolint:staticcheck // the default
	keys, names, n := map[string]bool{}, map[string]bool{}, attributes.Len()
	attributes.RemoveIf(func(key string, _ pcommon.Value) bool {
		name, err := namer.Build(key)
		o.incomparable = o.incomparable || keys[key] && (o.settings.AllowUTF8 || n > 12) // 12
		o.mayWarn = o.mayWarn || names[name]                                             // 9
		keys[key], names[name] = true, true
		return err != nil
	})
	return attributes.Len() == n
}

// prepareMetric applies the differences to a metric, and returns the number of points that stay.
func (o *oracle) prepareMetric(m pmetric.Metric) int {
	const cumulative = pmetric.AggregationTemporalityCumulative
	hasValue := func(p pmetric.NumberDataPoint) bool { // 2
		return p.ValueType() != pmetric.NumberDataPointValueTypeEmpty || p.Flags().NoRecordedValue()
	}
	switch m.Type() {
	case pmetric.MetricTypeGauge:
		return preparePoints(o, m, cumulative, func(m pmetric.Metric) pmetric.NumberDataPointSlice { return m.Gauge().DataPoints() }, hasValue)
	case pmetric.MetricTypeSum:
		return preparePoints(o, m, m.Sum().AggregationTemporality(), func(m pmetric.Metric) pmetric.NumberDataPointSlice { return m.Sum().DataPoints() }, hasValue)
	case pmetric.MetricTypeHistogram:
		return preparePoints(o, m, m.Histogram().AggregationTemporality(),
			func(m pmetric.Metric) pmetric.HistogramDataPointSlice { return m.Histogram().DataPoints() }, o.prepareCustomBuckets)
	case pmetric.MetricTypeExponentialHistogram:
		fits := func(b pmetric.ExponentialHistogramDataPointBuckets) bool {
			return int(b.Offset())+b.BucketCounts().Len() <= math.MaxInt32
		} // 4
		return preparePoints(o, m, m.ExponentialHistogram().AggregationTemporality(),
			func(m pmetric.Metric) pmetric.ExponentialHistogramDataPointSlice {
				return m.ExponentialHistogram().DataPoints()
			},
			func(p pmetric.ExponentialHistogramDataPoint) bool {
				if !(p.ZeroThreshold() > 0x1p-128) { // 11
					p.SetZeroThreshold(1e-128)
				}
				return fits(p.Positive()) && fits(p.Negative())
			})
	case pmetric.MetricTypeSummary:
		return preparePoints(o, m, cumulative, func(m pmetric.Metric) pmetric.SummaryDataPointSlice { return m.Summary().DataPoints() },
			func(pmetric.SummaryDataPoint) bool { return true })
	default:
		o.mustWarn = true // 9
		return 0
	}
}

// prepareCustomBuckets applies difference 7.
func (o *oracle) prepareCustomBuckets(p pmetric.HistogramDataPoint) bool {
	bounds, counts := p.ExplicitBounds().AsRaw(), p.BucketCounts().AsRaw()
	switch n := len(bounds); {
	case !o.settings.ConvertHistogramsToNHCB:
		for i := min(n, len(counts)) - 1; i > 0; i-- {
			if bounds[i-1] == bounds[i] && !math.IsInf(bounds[i], 1) {
				counts[i] += counts[i-1]
				bounds, counts = slices.Delete(bounds, i-1, i), slices.Delete(counts, i-1, i)
			}
		}
	case len(counts) == 0 && p.Count() > 0:
		bounds, counts = nil, []uint64{p.Count()}
	case n > 0 && math.IsInf(bounds[n-1], 1):
		if bounds = bounds[:n-1]; len(counts) == n+1 {
			counts[n-1] += counts[n]
			counts = counts[:n]
		}
	}
	p.ExplicitBounds().FromRaw(bounds)
	p.BucketCounts().FromRaw(counts)
	return true
}

type anyPoint[P any] interface {
	Attributes() pcommon.Map
	Timestamp() pcommon.Timestamp
	StartTimestamp() pcommon.Timestamp
	SetStartTimestamp(pcommon.Timestamp)
	Flags() pmetric.DataPointFlags
	CopyTo(P)
}

type anyPoints[P any] interface {
	Len() int
	RemoveIf(func(P) bool)
	AppendEmpty() P
}

func preparePoints[P anyPoint[P], S anyPoints[P]](o *oracle, m pmetric.Metric, temporality pmetric.AggregationTemporality, pointsOf func(pmetric.Metric) S, prepare func(P) bool) int {
	alone := pmetric.NewMetrics()
	copied := alone.ResourceMetrics().AppendEmpty().ScopeMetrics().AppendEmpty().Metrics().AppendEmpty()
	m.CopyTo(copied)
	stays := func(p P) bool {
		start, end, short := p.StartTimestamp(), p.Timestamp(), false
		if end == 0 || end > math.MaxInt64 || !o.dropInvalidKeys(p.Attributes()) || !prepare(p) || len(m.Name()+m.Unit()) > maxNameBytes { // 2, 10
			return false
		}
		if temporality == pmetric.AggregationTemporalityDelta && !p.Flags().NoRecordedValue() { // 3
			o.anyDelta = true
			if short = start/1e6 == end/1e6; start < 1e6 || start/1e6 >= end/1e6 {
				p.SetStartTimestamp(max(end, 1e6) - 1e6)
			}
		}
		if with, ok := any(p).(interface{ Exemplars() pmetric.ExemplarSlice }); ok { // 6
			with.Exemplars().RemoveIf(func(e pmetric.Exemplar) bool { return e.ValueType() == pmetric.ExemplarValueTypeEmpty })
		}
		pointsOf(copied).RemoveIf(func(P) bool { return true })
		p.CopyTo(pointsOf(copied).AppendEmpty())
		warnings, err := upstream.NewPrometheusConverter(noStorage{}).FromMetrics(o.t.Context(), alone, o.settings) // 1
		converted := err == nil && upstream.CountWarningsByCategory(warnings)[upstream.WarningCategoryInvalidTemporality] == 0
		o.anyShort = o.anyShort || converted && short
		return converted
	}
	pointsOf(m).RemoveIf(func(p P) bool {
		if !stays(p) {
			o.Rejected++
			return true
		}
		o.times.add(uint64(p.Timestamp()))
		return false
	})
	return pointsOf(m).Len()
}

type noStorage struct{ storage.AppenderV2 }

func (noStorage) Append(storage.SeriesRef, labels.Labels, int64, int64, float64, *histogram.Histogram, *histogram.FloatHistogram, storage.AOptions) (storage.SeriesRef, error) {
	return 0, nil
}

func (o *oracle) Append(_ storage.SeriesRef, l labels.Labels, start, t int64, v float64, h *histogram.Histogram, _ *histogram.FloatHistogram, options storage.AOptions) (storage.SeriesRef, error) {
	var encoded []byte
	l.Range(func(l labels.Label) { encoded = wire.AppendLabel(encoded, l.Name, l.Value) })
	s := sample{labels: string(encoded), start: start, t: t, bits: math.Float64bits(v)}
	if h != nil {
		s.histogram = string(wire.AppendHistogram(nil, h))
	}
	for _, e := range options.Exemplars {
		var pairs []string
		e.Labels.Range(func(l labels.Label) { pairs = append(pairs, l.Name+"="+l.Value) })
		s.exemplars = append(s.exemplars, exemplarText(cmp.Or(e.Ts, t), e.Value, pairs)) // 6
	}
	o.samples = append(o.samples, s)
	o.metadata[[4]string{options.MetricFamilyName, string(options.Metadata.Type), options.Metadata.Unit, options.Metadata.Help}] = true
	return 0, nil
}

// withoutRepeatedInfo applies difference 8.
func withoutRepeatedInfo(samples []sample) []sample {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(samples), func(s sample) (again bool) {
		if strings.Contains(s.labels, "__name__\x0btarget_info") {
			text := s.String()
			again, seen[text] = seen[text], true
		}
		return again
	})
}

// comparison compares requests with the oracle. Its translators and known series outlast a request.
type comparison struct {
	translators [128]*Translator
	known       map[wire.SeriesKey]string
	// requests, samples and rejected count what was compared.
	requests, samples, rejected int
}

// check compares a body under some settings.
func (c *comparison) check(t *testing.T, body string, settings uint8) error {
	t.Helper()
	settings %= uint8(len(c.translators))
	if c.translators[settings] == nil {
		c.translators[settings] = NewTranslator(settingsOf(settings), 0)
	}
	if c.known == nil || len(c.known) > 100_000 {
		c.known = map[wire.SeriesKey]string{}
	}
	hooks := allowAll()
	hooks.Naming = withoutInstances // 11, 14
	cold, err := translate(c.translators[settings], body, hooks, map[wire.SeriesKey]string{})
	if errors.Is(err, errTag) || errors.Is(err, ErrNesting) || err != nil && quorate.KindOf(err) == quorate.TooLarge { // 10
		return err
	}
	request := pmetricotlp.NewExportRequest()
	if err := request.UnmarshalProto([]byte(body)); err != nil {
		return err
	}
	fail := func(format string, args ...any) {
		t.Fatalf("settings %d, body %q:\n"+format, append([]any{settings, body}, args...)...)
	}
	warm, warmErr := translate(c.translators[settings], body, hooks, c.known)
	if err := cmp.Or(err, warmErr); err != nil {
		fail("%v", err)
	}
	if !slices.Equal(cold.keys, warm.keys) || !slices.EqualFunc(cold.samples, warm.samples, sample.equal) || cold.Outcome != warm.Outcome {
		fail("with known series: %v\nwithout: %v", warm.samples, cold.samples)
	}
	if err := c.checkInstances(c.translators[settings], body, cold); err != nil {
		fail("%v", err)
	}
	o := askOracle(t, settingsOf(settings), request.Metrics())
	if o.incomparable {
		return nil
	}
	got, want := withoutRepeatedInfo(cold.samples), withoutRepeatedInfo(o.samples)
	for i := range min(len(got), len(want)) {
		if !got[i].equal(want[i]) {
			fail("sample %d is\n%v, want\n%v", i, got[i], want[i])
		}
	}
	switch warns := cold.Warning != ""; {
	case len(got) != len(want):
		fail("got %v\nwant %v", got, want)
	case cold.unordered:
		fail("exemplars are not ordered by time: %v", got)
	case !maps.Equal(cold.metadata, o.metadata):
		fail("metadata is %v, want %v", cold.metadata, o.metadata)
	case cold.Rejected != o.Rejected || (cold.Reason != "") != (o.Rejected > 0):
		fail("%d points are rejected (%s), want %d", cold.Rejected, cold.Reason, o.Rejected)
	case o.mustWarn && !warns, warns && !o.mustWarn && !o.mayWarn:
		fail("the warning is %q", cold.Warning)
	}
	c.requests, c.samples, c.rejected = c.requests+1, c.samples+len(want), c.rejected+o.Rejected
	return nil
}

// checkInstances translates a body with derived instances. Equal keys must still mean equal labels, and no more points
// may be rejected than without them.
func (c *comparison) checkInstances(translator *Translator, body string, without *translation) error {
	hooks := allowAll()
	if len(body)%2 == 0 { // then some points of a resource have the former labels
		hooks.Naming = Naming{IdentitiesFrom: testTime / millisecond, FormerDeltasUntil: testTime/millisecond + 1000, StartsUntil: Never, ReplicaLabel: "zone"}
	}
	cold, err := translate(translator, body, hooks, map[wire.SeriesKey]string{})
	warm, warmErr := translate(translator, body, hooks, c.known)
	switch {
	case err != nil || warmErr != nil:
		return errors.Join(err, warmErr)
	case !slices.EqualFunc(cold.samples, warm.samples, sample.equal):
		return fmt.Errorf("with instances and known series: %v\nwithout known series: %v", warm.samples, cold.samples)
	case cold.Rejected > without.Rejected:
		return fmt.Errorf("with instances, %d points are rejected instead of %d", cold.Rejected, without.Rejected)
	}
	return nil
}

func randomRequest(seed uint64) (body string, settings uint8) {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	if settings = uint8(g.IntN(0x80)); g.oneIn(8) {
		settings |= 0x80
	}
	g.sameKeys = settingsOf(settings).TranslationStrategy.ShouldEscape() && g.oneIn(3)
	return g.request(), settings
}

func TestRandomRequestsEqualPrometheus(t *testing.T) {
	var c comparison
	first := testsize.Seed(t, 0)
	seed := first
	for compared := range testsize.Cases(t, 500) {
		for ; c.requests <= compared; seed++ { // some requests cannot be compared
			body, settings := randomRequest(seed)
			if err := c.check(t, body, settings); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
	t.Logf("compared %d of %d requests, with %d samples and %d rejected points", c.requests, seed-first, c.samples, c.rejected)
}

func FuzzParse(f *testing.F) {
	for seed := range uint64(40) {
		body, settings := randomRequest(seed)
		f.Add([]byte(body), settings)
	}
	var c comparison
	f.Fuzz(func(t *testing.T, body []byte, settings uint8) {
		_ = c.check(t, string(body), settings) // the body need not be valid
	})
}
