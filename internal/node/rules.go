package node

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/httpserver"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/ruler"
	"github.com/quorate/quorate/internal/ruler/notify"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/transfer/writepath"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/promql"
)

// newRuler returns what evaluates rules over the handlers, which are built later.
func (n *Node) newRuler() (*ruler.Ruler, error) {
	external, err := config.ParseLabels(n.settings.Ruler.ExternalLabels)
	if err != nil {
		return nil, err
	}
	alerting, err := n.settings.Alertmanagers()
	if err != nil {
		return nil, err
	}
	to := notify.Config{Alerting: alerting, ExternalLabels: labels.FromMap(external), TenantLabel: n.settings.Ruler.TenantLabel}
	var externalURL *url.URL
	if text := n.settings.Ruler.ExternalURL; text != "" {
		if externalURL, err = url.Parse(text); err != nil {
			return nil, err
		}
	}
	if n.settings.MultiTenancy.Enabled {
		to.TenantHeader = tenancyOf(&n.settings).HeaderName()
	}
	return ruler.New(ruler.Config{
		Metadata: n.meta.Client,
		Self:     n.member.identity.Node,
		Query: func(ctx context.Context, tenant, expression string, at time.Time) (upstream.Vector, error) {
			return n.handlers.Load().queries.Evaluate(ctx, tenant, expression, at)
		},
		Samples:     func(tenant quorate.TenantID) storage.Queryable { return promql.ForTenant(n.router, tenant) },
		Write:       n.writeResults,
		Notify:      to,
		ExternalURL: externalURL,
		Served:      func(tenant string) bool { return n.settings.MultiTenancy.Enabled || tenant == quorate.AnonymousTenant },
		Logger:      n.logger,
		Registerer:  n.options.Registry,
	})
}

// writeResults writes the results of a tenant's rules as a sender does.
func (n *Node) writeResults(ctx context.Context, tenant string, series []prompb.TimeSeries) (writepath.Result, error) {
	return writepath.StoreSeries(ctx, n.handlers.Load().writes, tenant, series)
}

// rulesOf returns the rule groups of tenants that this node evaluates.
func (n *Node) rulesOf(tenants ...quorate.TenantID) apiv1.RulesRetriever {
	return n.rules.Tenant(tenants...)
}

// failingRules returns the rule groups that this node reports as failing.
func (n *Node) failingRules() map[metasvc.RuleGroupID]problems.FailingRules {
	groups := make(map[metasvc.RuleGroupID]problems.FailingRules)
	for id, f := range n.rules.Failures() {
		tenant, _ := n.meta.Client.TenantName(f.Tenant) // empty if it has just been removed
		groups[id] = problems.FailingRules{Tenant: tenant, Why: f.Why, Since: f.Since}
	}
	return groups
}

// listRules returns the lists of rules and alerts of the whole cluster.
func (n *Node) listRules() *ruler.Everywhere {
	return &ruler.Everywhere{Ruler: n.rules, Peers: n.member.port, Tenancy: tenancyOf(&n.settings), Own: func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = promql.Prefix + r.URL.Path
		n.handlers.Load().queries.ServeHTTP(w, r)
	}}
}

// ruleRoutes returns the endpoints that list and change rules.
func (n *Node) ruleRoutes() (routes []route) {
	lists := n.listRules()
	for _, prefix := range promql.Prefixes() {
		for _, path := range []string{"/rules", "/alerts"} {
			routes = append(routes, route{pattern: "GET " + prefix + path, need: access.Read, handler: n.signed(lists.Serve(path))})
		}
	}
	changes := httpserver.SameOrigin(ruler.ConfigHandler(n.meta.Client, tenancyOf(&n.settings), n.tenantNames(), n.handlers.Load().queries.CheckFunctions, n.settings.Ruler.Directory != ""))
	for _, path := range ruler.ConfigPaths() {
		for _, below := range []string{"", "/"} {
			routes = append(routes, route{pattern: "GET " + path + below, need: access.Read, handler: changes},
				route{pattern: path + below, need: access.AdminTenant, handler: changes})
		}
	}
	return routes
}
