package intake

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/storage/remote/otlptranslator/prometheusremotewrite"
	"github.com/prometheus/prometheus/util/annotations"
	"go.opentelemetry.io/collector/pdata/pmetric"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/ledger"
	"github.com/quorate/quorate/internal/tenant/tenancy"
	"github.com/quorate/quorate/internal/transfer/writepath"
)

// OTLPConfig configures an OTLP handler. All fields but Tenancy are required.
type OTLPConfig struct {
	// Tenancy says how requests name their tenant.
	Tenancy tenancy.Config
	// MaxWireBytes is the maximum size of a request's body as sent, and MaxDecodedBytes its
	// maximum size when it is decompressed. Larger bodies get a 413.
	MaxWireBytes, MaxDecodedBytes int64
	// Lookback is how far queries look back for a sample. It is twice the longest time
	// between two samples of target_info.
	Lookback time.Duration
	// Translation says how metrics become series.
	Translation config.OTLPConfig
}

const (
	// otlpBodyTimeout is the maximum time for a body to arrive.
	otlpBodyTimeout = 30 * time.Second
	// otlpStoreTimeout is the maximum time to translate and store a request, so that the
	// response arrives before the collector's default timeout of 30 s.
	otlpStoreTimeout = 25 * time.Second
)

// OTLP serves metrics of the OpenTelemetry protocol over HTTP. Prometheus' own translator
// makes samples of them. It is safe for concurrent use.
type OTLP struct {
	config     OTLPConfig
	write      writepath.Path
	settings   prometheusremotewrite.Settings
	converters sync.Pool // of *prometheusremotewrite.PrometheusConverter
	messages   sync.Pool // of *otlpMessages
	bodies     sync.Pool // of *[]byte
}

// NewOTLP returns a handler that stores metrics through the write path.
func NewOTLP(c OTLPConfig, write writepath.Path) *OTLP {
	t := c.Translation
	o := &OTLP{config: c, write: write, settings: prometheusremotewrite.Settings{
		AddMetricSuffixes:                    t.TranslationStrategy.ShouldAddSuffixes(),
		AllowUTF8:                            !t.TranslationStrategy.ShouldEscape(),
		PromoteResourceAttributes:            prometheusremotewrite.NewPromoteResourceAttributes(t),
		KeepIdentifyingResourceAttributes:    t.KeepIdentifyingResourceAttributes,
		ConvertHistogramsToNHCB:              t.ConvertHistogramsToNHCB,
		PromoteScopeMetadata:                 t.PromoteScopeMetadata,
		LookbackDelta:                        c.Lookback,
		LabelNameUnderscoreSanitization:      t.LabelNameUnderscoreSanitization,
		LabelNamePreserveMultipleUnderscores: t.LabelNamePreserveMultipleUnderscores,
	}}
	o.converters.New = func() any { return prometheusremotewrite.NewPrometheusConverter(nil) }
	o.messages.New = func() any { return new(otlpMessages) }
	o.bodies.New = func() any { return new([]byte) }
	return o
}

// ServeHTTP serves one export request. Mount it for every method, so that methods other
// than POST get its 405.
func (o *OTLP) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		writeStatus(w, r, http.StatusMethodNotAllowed, quorate.Invalid, "method must be POST")
		return
	}
	outcome, err := o.serve(w, r)
	if err == nil {
		err = outcome.failure()
	} else {
		bookUnread(o.write, o.config.Tenancy, r, err)
	}
	if err != nil {
		RefuseOTLP(w, r, err)
		return
	}
	outcome.write(w, r)
}

func (o *OTLP) serve(w http.ResponseWriter, r *http.Request) (otlpOutcome, error) {
	query, err := parametersOf(r)
	if err != nil {
		return otlpOutcome{}, err
	}
	extra, err := readExtraLabels(query)
	if err != nil {
		return otlpOutcome{}, err
	}
	from, err := senderOf(r, o.config.Tenancy)
	if err != nil {
		return otlpOutcome{}, err
	}
	write, err := o.write.Begin(r.Context(), from)
	if err != nil {
		return otlpOutcome{}, err
	}
	defer write.Close()
	metrics, err := o.receive(w, r, write.Reserve)
	if err != nil {
		return otlpOutcome{}, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), otlpStoreTimeout)
	defer cancel()
	return o.store(ctx, write, metrics, extra)
}

// store translates metrics and stores them. Its error means that the sender has to send
// all of them again, or none.
func (o *OTLP) store(ctx context.Context, write writepath.Request, metrics pmetric.Metrics, extra []label) (otlpOutcome, error) {
	screen := newOTLPScreen(o.settings)
	screen.run(metrics)
	var invalid ledger.Tally
	invalid.Add(ledger.InvalidPoint, screen.refused, func() string { return screen.first })
	write.Reject(ctx, invalid)
	messages := o.messages.Get().(*otlpMessages)
	defer messages.giveBack(&o.messages)
	messages.begin(extra, func(m writepath.Message) (writepath.Result, error) { return write.Store(ctx, m) })
	settings := o.settings
	settings.LookbackDelta = screen.spacing(settings.LookbackDelta)
	converter := o.converters.Get().(*prometheusremotewrite.PrometheusConverter)
	converter.Reset(messages)
	warnings, err := converter.FromMetrics(ctx, metrics, settings)
	converter.Reset(nil)
	o.converters.Put(converter)
	if err == nil {
		err = messages.flush()
	}
	switch {
	case messages.failure != nil:
		return otlpOutcome{}, messages.failure
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return otlpOutcome{}, quorate.Errorf(quorate.Unavailable, "metrics are not stored in time: %w", err)
	case err != nil:
		return otlpOutcome{}, fmt.Errorf("translate metrics: %w", err)
	}
	return newOTLPOutcome(screen, messages, firstWarning(warnings)), nil
}

// firstWarning returns the first warning of the translator, if any.
func firstWarning(a annotations.Annotations) string {
	if warnings, _ := a.AsStrings("", 1, 0); len(warnings) > 0 {
		return warnings[0]
	}
	return ""
}
