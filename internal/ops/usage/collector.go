package usage

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/instruments"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// Collector exports the costs of tenants as metrics. Tenants after the first maxNamed are
// summed up in series without a tenant.
type Collector struct {
	Meter *Meter
	// Use returns what tenants take of this node's memory and disks.
	Use func(now time.Time) map[quorate.TenantID]lifecycle.Use
	// Limits returns how much of their limits of series the tenants of a result of Use take on this node.
	Limits func(map[quorate.TenantID]lifecycle.Use) map[quorate.TenantID][]limits.SeriesUse
	// Name returns a tenant's name.
	Name func(quorate.TenantID) (name string, found bool)

	mu     sync.Mutex
	last   Snapshot
	lastAt time.Time
}

// Snapshot has the results of Collector.Use and Collector.Limits. It is immutable.
type Snapshot struct {
	Use    map[quorate.TenantID]lifecycle.Use
	Limits map[quorate.TenantID][]limits.SeriesUse
}

// useFor is the time for which Used remembers its result, because Use walks over all series.
const useFor = 10 * time.Second

var (
	samples      = prometheus.NewDesc("quorate_tenant_written_samples_total", "Samples that a tenant wrote through this node. The series without a tenant sums up the tenants that have no series of their own.", []string{"tenant"}, nil)
	refused      = prometheus.NewDesc("quorate_tenant_refused_samples_total", "Samples of a tenant that this node rejected, because they were over a limit or invalid.", []string{"tenant"}, nil)
	offered      = prometheus.NewDesc("quorate_tenant_offered_samples_total", "Samples that a tenant sent to this node, by what became of them.", []string{"tenant", "outcome", "reason"}, nil)
	queries      = prometheus.NewDesc("quorate_tenant_queries_total", "PromQL queries of a tenant that this node evaluated.", []string{"tenant"}, nil)
	queryTime    = prometheus.NewDesc("quorate_tenant_query_seconds_total", "Time for which PromQL queries of a tenant ran on this node.", []string{"tenant"}, nil)
	read         = prometheus.NewDesc("quorate_tenant_query_samples_total", "Samples that PromQL queries of a tenant read.", []string{"tenant"}, nil)
	activeSeries = prometheus.NewDesc("quorate_tenant_active_series", "Series of a tenant with recent samples, in the ReplicaSets that this node leads.", []string{"tenant"}, nil)
	limitActive  = prometheus.NewDesc("quorate_tenant_limit_active_series", "Active series that count for a limit, in the ReplicaSets that this node leads. The selector is that of limits_per_label_set, or empty for max_global_series_per_user.", []string{"tenant", "selector"}, nil)
	limitMax     = prometheus.NewDesc("quorate_tenant_limit_max_series", "The value of that limit, for the whole cluster.", []string{"tenant", "selector"}, nil)
	memoryBytes  = prometheus.NewDesc("quorate_tenant_memory_bytes", "A tenant's part of the unflushed samples on this node, roughly.", []string{"tenant"}, nil)
	diskBytes    = prometheus.NewDesc("quorate_tenant_disk_bytes", "A tenant's part of the files on this node, roughly.", []string{"tenant"}, nil)
)

// Describe sends the metrics' descriptions.
func (c *Collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{samples, refused, offered, queries, queryTime, read, activeSeries, limitActive, limitMax, memoryBytes, diskBytes} {
		to <- d
	}
}

// Collect sends the metrics.
func (c *Collector) Collect(to chan<- prometheus.Metric) {
	work, used := c.Meter.Work(), c.Used()
	names := c.names(used.Use)
	collectLimits(to, names, used.Limits)
	type sums struct {
		work Work
		use  lifecycle.Use
	}
	byName := make(map[string]*sums)
	of := func(id quorate.TenantID) *sums {
		s := byName[names[id]]
		if s == nil {
			s = new(sums)
			byName[names[id]] = s
		}
		return s
	}
	for id, w := range work {
		s := of(id)
		s.work.Ledger = JoinLines(s.work.Ledger, w.Ledger)
		s.work.Queries.Total += w.Queries.Total
		s.work.QueryTime.Total += w.QueryTime.Total
		s.work.Read.Total += w.Read.Total
	}
	for id, u := range used.Use {
		s := of(id)
		s.use.ActiveSeries += u.ActiveSeries
		s.use.MemoryBytes += u.MemoryBytes
		s.use.DiskBytes += u.DiskBytes
	}
	for name, s := range byName {
		send := func(d *prometheus.Desc, kind prometheus.ValueType, value float64) {
			to <- instruments.Constant(d, kind, value, name)
		}
		send(samples, prometheus.CounterValue, s.work.Written().Total)
		send(refused, prometheus.CounterValue, s.work.Rejected().Total)
		for _, l := range s.work.Ledger {
			to <- instruments.Constant(offered, prometheus.CounterValue, float64(l.Samples), name, string(l.Outcome), string(l.Reason))
		}
		send(queries, prometheus.CounterValue, s.work.Queries.Total)
		send(queryTime, prometheus.CounterValue, s.work.QueryTime.Total)
		send(read, prometheus.CounterValue, s.work.Read.Total)
		send(activeSeries, prometheus.GaugeValue, float64(s.use.ActiveSeries))
		send(memoryBytes, prometheus.GaugeValue, s.use.MemoryBytes)
		send(diskBytes, prometheus.GaugeValue, s.use.DiskBytes)
	}
}

// collectLimits leaves out the tenants without a name, because a sum of limits means nothing.
func collectLimits(to chan<- prometheus.Metric, names map[quorate.TenantID]string, uses map[quorate.TenantID][]limits.SeriesUse) {
	for id, name := range names {
		for _, u := range uses[id] {
			to <- instruments.Constant(limitActive, prometheus.GaugeValue, float64(u.Active), name, u.Selector)
			to <- instruments.Constant(limitMax, prometheus.GaugeValue, float64(u.Max), name, u.Selector)
		}
	}
}

// names returns the names of the tenants that have metrics of their own.
func (c *Collector) names(use map[quorate.TenantID]lifecycle.Use) map[quorate.TenantID]string {
	names := make(map[quorate.TenantID]string)
	for _, id := range c.Meter.name(use) {
		names[id], _ = c.Name(id)
	}
	return names
}

// Used returns what tenants take of this node, as of a few seconds ago at most.
func (c *Collector) Used() Snapshot {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.Meter.now(); c.last.Use == nil || now.Sub(c.lastAt) >= useFor {
		use := c.Use(now)
		c.last, c.lastAt = Snapshot{use, c.Limits(use)}, now
	}
	return c.last
}

// name returns the tenants with metrics of their own, after adding others if there is room.
func (m *Meter) name(others map[quorate.TenantID]lifecycle.Use) []quorate.TenantID {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id := range others {
		m.of(id)
	}
	return m.named[:len(m.named):len(m.named)]
}
