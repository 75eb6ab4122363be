package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/prometheus/otlptranslator"
	upstream "github.com/prometheus/prometheus/config"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/query/querylog"
	"github.com/quorate/quorate/internal/tenant/tenancy"
	"github.com/quorate/quorate/internal/transfer/intake"
	"github.com/quorate/quorate/promql"
	"github.com/quorate/quorate/remote"
)

// handlers take writes and queries under one version of the settings.
type handlers struct {
	writes  *remote.Handler
	otlp    *intake.OTLP
	queries *promql.API
}

// liveHandlers has the handlers with the current settings. There are none until the node serves.
type liveHandlers struct{ atomic.Pointer[handlers] }

// Queries describes the queries of some tenants.
func (l *liveHandlers) Queries(covers querylog.Covers) querylog.Report {
	if handlers := l.Load(); handlers != nil {
		return handlers.queries.Queries(covers)
	}
	return querylog.Report{}
}

// CancelQuery cancels a query.
func (l *liveHandlers) CancelQuery(id string) *querylog.Running {
	if handlers := l.Load(); handlers != nil {
		return handlers.queries.CancelQuery(id)
	}
	return nil
}

// buildHandlers builds the write handler and the query API over the router and serves them.
func (n *Node) buildHandlers() error {
	n.reloading.Lock() // one may wait for the first listener to answer
	defer n.reloading.Unlock()
	s := n.live.Current()
	writes, err := remote.NewHandler(n.writeConfig(s), n.withoutEchoes(), liveTenantNames(n.meta.Client, n.live))
	if err != nil {
		return fmt.Errorf("write handler: %w", err)
	}
	queries, err := promql.New(n.queryConfig(s))
	if err != nil {
		return fmt.Errorf("query API: %w", err)
	}
	n.shared.between(writes.InflightBytes, queries.MemoryBytes)
	n.serveHandlers(s, writes, queries)
	return nil
}

// changeHandlers replaces the handlers by ones with other settings. Running requests finish
// on the old handlers. After an error nothing has changed.
func (n *Node) changeHandlers(s *config.Config) error {
	before := n.handlers.Load()
	writes, err := before.writes.WithConfig(n.writeConfig(s))
	if err != nil {
		return fmt.Errorf("write handler: %w", err)
	}
	queries, err := before.queries.WithConfig(n.queryConfig(s))
	if err != nil {
		return fmt.Errorf("query API: %w", err)
	}
	n.serveHandlers(s, writes, queries)
	return before.queries.Close() // which takes nothing from queries under way
}

func (n *Node) serveHandlers(s *config.Config, writes *remote.Handler, queries *promql.API) {
	n.handlers.Store(&handlers{writes, n.newOTLP(s, writes), queries})
	n.routes.mount()
}

// applyLimits applies changed settings to parts that received them when they were
// built.
func (n *Node) applyLimits(next *config.Config, changed []config.Change) error {
	for _, c := range changed {
		if strings.HasPrefix(c.Setting, "write.") || strings.HasPrefix(c.Setting, "query.") || strings.HasPrefix(c.Setting, "otlp.") {
			if err := n.changeHandlers(next); err != nil {
				return err
			}
			n.router.SetMaxRemoteBytes(int64(next.Query.MaxRemoteBytes))
			n.router.SetResultCacheBytes(int64(next.Query.ResultCacheBytes))
			return nil
		}
	}
	return nil
}

func tenancyOf(s *config.Config) tenancy.Config {
	return tenancy.Config{Enabled: s.MultiTenancy.Enabled, Header: s.MultiTenancy.Header}
}

func (n *Node) writeConfig(s *config.Config) remote.Config {
	return remote.Config{
		Tenancy:      tenancyOf(s),
		TenantLimits: n.limits.of,
		Rates:        n.limits.rates,
		Wrote: func(tenant quorate.TenantID, samples int) {
			n.costs.Meter.Wrote(tenant, samples)
			n.vitals.Wrote(samples)
		},
		Refused: n.noteRefused,
		Limits: remote.LabelLimits{
			MaxLabels:     s.Write.MaxLabelNames,
			MaxNameBytes:  int(s.Write.MaxLabelNameBytes),
			MaxValueBytes: int(s.Write.MaxLabelValueBytes),
			SortUnsorted:  s.Write.SortUnsortedLabels,
		},
		Deduplicator:     n.pairs,
		MaxWireBytes:     int64(s.Write.MaxWireBytes),
		MaxDecodedBytes:  int64(s.Write.MaxDecodedBytes),
		MaxInflightBytes: int64(s.Write.MaxInFlightBytes),
		SpareBytes:       n.spareForWrites(s),
		Logger:           n.logger,
		Registerer:       n.options.Registry,
		Now:              n.options.Now,
	}
}

// noteRefused counts refused samples of a tenant, and remembers the limit that it is over.
func (n *Node) noteRefused(ctx context.Context, name string, samples int, limit string) {
	n.vitals.Refused(samples)
	tenant, found, err := n.meta.Client.Tenant(ctx, name)
	if !found || err != nil {
		return
	}
	n.costs.Meter.Refused(tenant.ID, samples)
	if limit == "" {
		return
	}
	if _, l, err := n.limits.of(ctx, name); err == nil {
		n.costs.Meter.Exceeded(tenant.ID, samples, limit, l.Number(limit))
	}
}

// newOTLP returns the endpoint for OpenTelemetry metrics over the write handler.
func (n *Node) newOTLP(s *config.Config, writes *remote.Handler) *intake.OTLP {
	return intake.NewOTLP(intake.OTLPConfig{
		Tenancy:         tenancyOf(s),
		MaxWireBytes:    int64(s.Write.MaxWireBytes),
		MaxDecodedBytes: int64(s.Write.MaxDecodedBytes),
		Lookback:        s.Query.Lookback,
		Translation:     translationOf(&s.OTLP),
		Now:             n.options.Now,
	}, writes)
}

// translationOf returns how metrics become series.
func translationOf(o *config.OTLP) upstream.OTLPConfig {
	t := upstream.DefaultOTLPConfig
	t.PromoteResourceAttributes = config.Split(o.PromoteResourceAttributes)
	t.PromoteAllResourceAttributes = o.PromoteAllResourceAttributes
	t.IgnoreResourceAttributes = config.Split(o.IgnoreResourceAttributes)
	t.KeepIdentifyingResourceAttributes = o.KeepIdentifyingResourceAttributes
	t.TranslationStrategy = otlptranslator.TranslationStrategyOption(o.TranslationStrategy)
	t.ConvertHistogramsToNHCB = o.ConvertHistogramsToNHCB
	t.PromoteScopeMetadata = o.PromoteScopeMetadata
	return t
}

func (n *Node) queryConfig(s *config.Config) promql.Config {
	return promql.Config{
		Queryable:    n.router,
		Rules:        n.rules.rulesOf,
		Discovered:   n.rules.ruler.Notifier(),
		Consistent:   func(c quorate.Consistency) promql.Queryable { return n.router.Reads(c) },
		Tenants:      liveTenantNames(n.meta.Client, n.live),
		TenantLimits: n.limits.of,
		Queried:      n.costs.Meter.Queried,
		Answered:     n.vitals.Query,
		Admin:        n.router,
		EnableAdmin:  s.HTTP.EnableAdminAPI,
		CORSOrigin:   s.HTTP.CORSOrigin,
		Tenancy:      tenancyOf(s),
		Now:          n.options.Now,
		Logger:       n.logger,
		Registerer:   n.options.Registry,
		Gatherer:     n.options.Registry,
		Build:        promql.Build{Version: n.options.Version},
		Engine: promql.EngineConfig{
			Timeout:            s.Query.Timeout,
			MaxSamples:         s.Query.MaxSamples,
			MaxMemoryBytes:     int(s.Query.MaxMemoryBytes),
			SpareBytes:         n.spareForQueries(s),
			BesideBytes:        n.besideQueries(s),
			ProcessMemoryBytes: memoryLimit(&n.settings),
			Lookback:           s.Query.Lookback,
			Concurrency:        s.Query.Concurrency,
			Processors:         n.options.Processors,

			LogSlowerThan:         s.Query.LogSlowerThan,
			ExperimentalFunctions: s.Query.ExperimentalFunctions,
		},
		Limits: promql.Limits{
			MaxParts:           s.Query.MaxParts,
			MaxNesting:         s.Query.MaxNesting,
			MaxRegexpBytes:     int(s.Query.MaxRegexpBytes),
			MaxSubquerySteps:   s.Query.MaxSubquerySteps,
			MaxSubquerySamples: s.Query.MaxSubquerySamples,
		},
		RetentionInForce: n.retention,
	}
}
