package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"

	"github.com/quorate/quorate/benchmarks"
)

// The load by OTLP is that of a collector which batches the metrics of services. Each metric has a point per route.
const (
	otlpNumbers, otlpHistograms = 20, 2 // metrics of a service
	otlpRoutes, otlpBuckets     = 25, 10
	otlpSeries                  = otlpRoutes * (otlpNumbers + otlpHistograms*(otlpBuckets+2))
	otlpBatch                   = 10 // services in a request
	otlpInterval                = 15 * time.Second
	otlpWarmUp                  = 2 // rounds that are not measured
)

// measureOTLP measures the cost of samples of known series by OTLP.
func (t *trial) measureOTLP(ctx context.Context, d *deployment, loads comparedLoads) error {
	services, rounds := t.options.OTLPServices, otlpWarmUp+t.options.OTLPRounds
	start := loads.otlpEnd.Add(-time.Duration(rounds) * otlpInterval)
	var bodies [][]byte
	for round := range rounds {
		for first := 0; first < services; first += otlpBatch {
			body, err := otlpRequest(first, min(first+otlpBatch, services), start, round+1)
			if err != nil {
				return err
			}
			bodies = append(bodies, body)
		}
	}
	warmUp := otlpWarmUp * len(bodies) / rounds
	before, err := t.sendOTLP(ctx, d, bodies[:warmUp])
	if err != nil {
		return err
	}
	after, err := t.sendOTLP(ctx, d, bodies[warmUp:])
	if err != nil {
		return err
	}
	t.otlp = float64(services*otlpSeries*t.options.OTLPRounds) / max(after-before, cpuTick).Seconds()
	// OTLP answers 200 even if points are rejected. The systems differ in the suffixes of names.
	return retryQuery(ctx, func(ctx context.Context) error {
		samples := fmt.Sprintf(`sum(count_over_time({__name__=~"shop_duration_0.*_bucket"}[%.0fs]))`, loads.otlpEnd.Sub(start).Seconds())
		for query, want := range map[string]int{`count({__name__=~"shop_.+"})`: services * otlpSeries, samples: services * otlpRoutes * otlpBuckets * rounds} {
			if got, err := d.reads.query(ctx, query, loads.otlpEnd); err != nil || int(got) != want {
				return cmp.Or(err, fmt.Errorf("%w: %s is %v, want %d", benchmarks.ErrReadBack, query, got, want))
			}
		}
		return nil
	})
}

// sendOTLP sends requests to the nodes in turn. It returns the CPU time of the processes when they are idle again.
func (t *trial) sendOTLP(ctx context.Context, d *deployment, bodies [][]byte) (time.Duration, error) {
	header := http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"gzip"}}
	for i, body := range bodies {
		target, err := url.Parse(d.writes[i%len(d.writes)])
		if err != nil {
			return 0, err
		}
		target.Path = cmp.Or(t.otlpPath, "/api/v1/otlp/v1/metrics")
		if _, _, err := fetch(ctx, http.MethodPost, target.String(), header, body); err != nil {
			return 0, err
		}
	}
	return d.settle(ctx, t.lag)
}

// otlpRequest returns the compressed metrics of some services, a number of intervals after their start.
func otlpRequest(first, end int, start time.Time, round int) ([]byte, error) {
	all := pmetric.NewMetrics()
	for service := first; service < end; service++ {
		resource := all.ResourceMetrics().AppendEmpty()
		attributes := resource.Resource().Attributes()
		attributes.PutStr("service.namespace", "shop")
		attributes.PutStr("service.name", fmt.Sprint("service-", service/5))
		attributes.PutStr("service.instance.id", fmt.Sprintf("%032x", service))
		for i := range 12 {
			attributes.PutStr(fmt.Sprint("k8s.pod.label.", i), fmt.Sprintf("label-%d-%d", i, service))
		}
		addOTLPMetrics(resource.ScopeMetrics().AppendEmpty().Metrics(), service, start, round)
	}
	body, err := new(pmetric.ProtoMarshaler).MarshalMetrics(all)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}

// otlpPoint is a data point of any type.
type otlpPoint interface {
	Attributes() pcommon.Map
	SetStartTimestamp(pcommon.Timestamp)
	SetTimestamp(pcommon.Timestamp)
}

func addOTLPMetrics(to pmetric.MetricSlice, service int, start time.Time, round int) {
	describe := func(p otlpPoint, route int) {
		p.SetStartTimestamp(pcommon.NewTimestampFromTime(start))
		p.SetTimestamp(pcommon.NewTimestampFromTime(start.Add(time.Duration(round) * otlpInterval)))
		p.Attributes().PutStr("http.request.method", []string{"GET", "POST"}[route%2])
		p.Attributes().PutInt("http.response.status_code", http.StatusOK)
		p.Attributes().PutStr("http.route", fmt.Sprintf("/api/v1/orders-%d/{id}", route/2))
		p.Attributes().PutStr("url.scheme", "https")
	}
	for i := range otlpNumbers {
		m := to.AppendEmpty()
		m.SetName(fmt.Sprint("shop.size.", i))
		m.SetUnit("By")
		points := m.SetEmptyGauge().DataPoints()
		if i%3 != 0 {
			points = m.SetEmptySum().DataPoints()
			m.Sum().SetIsMonotonic(true)
			m.Sum().SetAggregationTemporality(pmetric.AggregationTemporalityCumulative)
		}
		for route := range otlpRoutes {
			p := points.AppendEmpty()
			describe(p, route)
			p.SetDoubleValue(float64(round * (service + route + i)))
		}
	}
	for i := range otlpHistograms {
		m := to.AppendEmpty()
		m.SetName(fmt.Sprint("shop.duration.", i))
		m.SetUnit("s")
		m.SetEmptyHistogram().SetAggregationTemporality(pmetric.AggregationTemporalityCumulative)
		for route := range otlpRoutes {
			p := m.Histogram().DataPoints().AppendEmpty()
			describe(p, route)
			p.ExplicitBounds().Append(.005, .01, .025, .05, .1, .25, .5, 1, 2.5)
			for bucket := range otlpBuckets {
				count := uint64(round * (bucket + (service+route)%7))
				p.BucketCounts().Append(count)
				p.SetCount(p.Count() + count)
			}
			p.SetSum(float64(p.Count()) / 8)
		}
	}
}
