package ruler

import (
	"context"
	"errors"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
)

// results are the samples of one evaluation of a rule. Commit writes them as a sender does.
type results struct {
	ctx     context.Context //nolint:containedctx // storage.Appender's Commit takes none
	of      *evaluation
	samples prompb.WriteRequest
}

var errNotOfRules = errors.New("rules have only samples")

// Append adds a sample.
func (r *results) Append(_ storage.SeriesRef, l labels.Labels, t int64, v float64) (storage.SeriesRef, error) {
	r.add(l, prompb.TimeSeries{Samples: []prompb.Sample{{Timestamp: t, Value: v}}})
	return 0, nil
}

// AppendHistogram adds a native histogram.
func (r *results) AppendHistogram(_ storage.SeriesRef, l labels.Labels, t int64, h *histogram.Histogram, fh *histogram.FloatHistogram) (storage.SeriesRef, error) {
	if h != nil {
		fh = h.ToFloat(nil)
	}
	r.add(l, prompb.TimeSeries{Histograms: []prompb.Histogram{prompb.FromFloatHistogram(t, fh)}})
	return 0, nil
}

func (r *results) add(l labels.Labels, series prompb.TimeSeries) {
	series.Labels = prompb.FromLabels(l, nil)
	r.samples.Timeseries = append(r.samples.Timeseries, series)
}

// Commit writes the samples. They are durable when it returns nil. After an error of kind
// Invalid, all are durable but the rejected ones.
func (r *results) Commit() error {
	if len(r.samples.Timeseries) == 0 {
		return nil
	}
	if !r.of.mine() {
		return quorate.Errorf(quorate.Unavailable, "this node has lost the rule group")
	}
	tenant, _, err := r.of.ruler.config.Metadata.TenantByID(r.ctx, r.of.tenant)
	if err == nil {
		_, err = r.of.ruler.config.Write(r.ctx, tenant.Name, r.samples.Timeseries)
	}
	return err
}

// Rollback drops the samples.
func (r *results) Rollback() error { r.samples.Reset(); return nil }

// SetOptions does nothing: old samples are as welcome as new ones.
func (*results) SetOptions(*storage.AppendOptions) {}

// AppendExemplar returns an error, as the other methods that rules do not use.
func (*results) AppendExemplar(storage.SeriesRef, labels.Labels, exemplar.Exemplar) (storage.SeriesRef, error) {
	return 0, errNotOfRules
}

// AppendHistogramSTZeroSample returns an error.
func (*results) AppendHistogramSTZeroSample(storage.SeriesRef, labels.Labels, int64, int64, *histogram.Histogram, *histogram.FloatHistogram) (storage.SeriesRef, error) {
	return 0, errNotOfRules
}

// AppendSTZeroSample returns an error.
func (*results) AppendSTZeroSample(storage.SeriesRef, labels.Labels, int64, int64) (storage.SeriesRef, error) {
	return 0, errNotOfRules
}

// UpdateMetadata returns an error.
func (*results) UpdateMetadata(storage.SeriesRef, labels.Labels, metadata.Metadata) (storage.SeriesRef, error) {
	return 0, errNotOfRules
}
