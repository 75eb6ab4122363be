package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/pprof"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/httperror"
	"github.com/quorate/quorate/internal/base/httpserver"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/ops/console"
	"github.com/quorate/quorate/internal/query/seriesfilter"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/transfer/intake"
	"github.com/quorate/quorate/promql"
	"github.com/quorate/quorate/remote"
)

// route is an endpoint, or all endpoints below a path, with what they need of a sender.
type route struct {
	pattern string // of http.ServeMux
	need    access.Need
	handler http.Handler
	// refuse writes an error in the form of the endpoint; nil means httperror.Refuse.
	refuse func(http.ResponseWriter, *http.Request, error)
}

// publicRoutes returns everything that the listener for clients serves.
func (n *Node) publicRoutes(writes *remote.Handler) []route {
	registry := n.options.Registry
	routes := []route{
		{pattern: "/", need: access.Anyone, handler: http.NotFoundHandler()},
		{pattern: "GET /metrics", need: access.Observe, handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{Registry: registry, EnableOpenMetrics: true})},
	}
	routes = append(routes, n.consoleRoutes()...)
	// A browser lets every page send a request without a content type, and writes may
	// have none.
	write := httpserver.SameOrigin(n.timed(writes, n.vitals.Write))
	paths := []string{
		"/api/prom/push", // as Cortex has it
		// promtool adds the path to the URL for remote write, for which its help asks.
		promql.Prefix + "/write" + promql.Prefix + "/write",
	}
	for _, prefix := range promql.Prefixes() {
		for _, path := range []string{"/write", "/push", "/receive"} { // as Prometheus, Mimir and Thanos have it
			paths = append(paths, prefix+path)
		}
	}
	for _, path := range paths {
		routes = append(routes, route{path, access.Write, write, refuseWrite})
	}
	routes = append(routes, n.importRoutes(writes)...)
	routes = append(routes, n.otlpRoutes()...)
	query := func(h http.Handler) http.Handler {
		return n.timed(n.status.interruptible(n.signed(h)), func(time.Duration) {}) // the query API notes the time
	}
	answers := query(n.handlers.Load().queries)
	for _, prefix := range promql.Prefixes() {
		routes = append(routes,
			route{pattern: prefix, need: access.Read, handler: answers},
			route{pattern: prefix + "/", need: access.Read, handler: answers},
			route{pattern: "GET " + prefix + "/limits", need: access.Read, handler: query(http.HandlerFunc(n.serveLimits))},
			route{pattern: "GET " + prefix + "/status/self_metrics", need: access.Observe, handler: answers})
	}
	for _, path := range promql.FederatePaths() {
		routes = append(routes, route{pattern: path, need: access.Read, handler: answers})
	}
	routes = append(routes, unfiltered(n.rules.ruleRoutes(n.signed))...)
	routes = append(routes, n.followRoutes()...)
	routes = append(routes, unfiltered(n.watchRoutes())...)
	if !n.settings.HTTP.EnableAdminAPI {
		for _, prefix := range promql.Prefixes() { // which says so to everybody who is known
			routes = append(routes, route{pattern: prefix + "/admin/", need: access.Anyone, handler: answers})
		}
		return append(routes, route{pattern: "/-/reload", need: access.Anyone, handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "admin.listen serves this path; http.listen does only with http.enable_admin_api", http.StatusNotFound)
		})})
	}
	for _, r := range n.adminRoutes() {
		r.handler = httpserver.SameOrigin(r.handler)
		routes = append(routes, r)
	}
	return routes
}

// unfiltered makes routes reject the parameters that confine a request to some series.
func unfiltered(routes []route) []route {
	for i := range routes {
		routes[i].handler = seriesfilter.Reject(routes[i].handler.ServeHTTP)
	}
	return routes
}

// consoleRoutes returns what people open in a browser. Its pages ask the other endpoints, which
// judge what the sender may see.
func (n *Node) consoleRoutes() []route {
	front := http.HandlerFunc(n.serveFrontPage)
	if !n.settings.HTTP.Console {
		return []route{{pattern: "GET /{$}", need: access.Anyone, handler: front}}
	}
	pages := console.New()
	return []route{
		{pattern: "GET /{$}", need: access.Anyone, handler: pages.Welcome(front)},
		{pattern: "GET " + console.Path, need: access.Anyone, handler: pages},
		{pattern: "GET /ui", need: access.Anyone, handler: http.HandlerFunc(pages.Enter)},
		{pattern: "GET /graph", need: access.Anyone, handler: http.HandlerFunc(pages.Graph)},
	}
}

// importRoutes returns the endpoints for samples in other formats than remote write.
func (n *Node) importRoutes(writes *remote.Handler) []route {
	config := intake.Config{
		Write:    writes,
		Tenancy:  tenancyOf(&n.settings),
		Stopping: n.status.interrupting,
		Now:      n.options.Now,
	}
	routes := []route{ // as InfluxDB has them
		{"/write", access.Write, intake.Influx(config), intake.RefuseInflux},
		{"/api/v2/write", access.Write, intake.InfluxV2(config), intake.RefuseInfluxV2},
		{"/query", access.Write, intake.InfluxQuery(), intake.RefuseInflux},
	}
	for _, prefix := range promql.Prefixes() { // as VictoriaMetrics has it
		routes = append(routes,
			route{prefix + "/import", access.Write, intake.JSONLines(config), intake.Refuse},
			route{prefix + "/import/csv", access.Write, intake.CSV(config), intake.Refuse},
			route{prefix + "/import/prometheus" + intake.PushgatewayPath, access.Write, intake.Pushgateway(config), intake.Refuse},
			route{prefix + "/import/prometheus", access.Write, intake.Prometheus(config), intake.Refuse})
	}
	for i := range routes {
		routes[i].handler = httpserver.SameOrigin(n.timed(routes[i].handler, n.vitals.Write))
	}
	return routes
}

// otlpRoutes returns the endpoints for OpenTelemetry metrics.
func (n *Node) otlpRoutes() []route {
	const path = "/otlp/v1/metrics"
	otlp := httpserver.SameOrigin(n.timed(n.handlers.Load().otlp, n.vitals.Write))
	routes := []route{
		{path, access.Write, otlp, intake.RefuseOTLP}, // as Mimir has it
		{pattern: "POST " + intake.GRPCPath, need: access.Anyone, handler: http.HandlerFunc(intake.RefuseGRPC)},
	}
	for _, prefix := range promql.Prefixes() {
		routes = append(routes, route{prefix + path, access.Write, otlp, intake.RefuseOTLP})
	}
	return routes
}

// refuseWrite writes an error as the write path does, since senders log the text.
func refuseWrite(w http.ResponseWriter, _ *http.Request, err error) {
	kind := quorate.KindOf(err)
	httperror.SetRetryAfter(w.Header(), kind, err, 0)
	http.Error(w, fmt.Sprintf("remote write: %v", err), httperror.Status(kind))
}

// publicHandler serves the endpoints for clients to those who may use them.
func (n *Node) publicHandler(writes *remote.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	for _, r := range n.publicRoutes(writes) {
		if r.refuse == nil {
			r.refuse = func(w http.ResponseWriter, _ *http.Request, err error) { httperror.Refuse(w, err) }
		}
		mux.Handle(r.pattern, n.listeners.access.Guard(r.need, r.refuse, r.handler))
	}
	return mux
}

// watchRoutes returns the endpoints that say who the sender is and how the cluster does. They
// change nothing, so http.listen serves them without http.enable_admin_api.
func (n *Node) watchRoutes() (routes []route) {
	for _, prefix := range promql.Prefixes() {
		routes = append(routes, route{pattern: "GET " + prefix + "/whoami", need: access.Anyone, handler: http.HandlerFunc(n.serveRights)})
	}
	own := http.NewServeMux()
	n.operation.Register(own)
	for _, path := range []string{"problems", "events", "cluster/queries"} {
		routes = append(routes, route{pattern: "GET " + promql.Prefix + "/admin/" + path, need: access.Watch, handler: n.status.interruptible(n.signed(n.scoped(own)))})
	}
	if n.settings.HTTP.EnableAdminAPI {
		return routes // the rest is among all others
	}
	for _, path := range []string{
		"vitals", "nodes", "buckets", "cluster/sets", "replicas", "tenants", "tenants/top", "policies", "archive",
		"describe/node", "describe/tenant", "describe/policy", "describe/bucket", "describe/set",
	} {
		routes = append(routes, route{pattern: "GET " + promql.Prefix + "/admin/" + path, need: access.AdminCluster, handler: n.status.interruptible(n.signed(own))})
	}
	return routes
}

// scoped lets a sender who may not know about the cluster know about its own tenants.
func (n *Node) scoped(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rights, err := n.listeners.access.RightsOf(r)
		if err != nil {
			httperror.Refuse(w, err)
			return
		}
		if !slices.Contains(rights.May, "admin") {
			r = r.WithContext(admin.WithScope(r.Context(), admin.Scope{All: rights.AllTenants, Tenants: rights.TenantIDs}))
		}
		next.ServeHTTP(w, r)
	})
}

// serveRights says what the sender may do.
func (n *Node) serveRights(w http.ResponseWriter, r *http.Request) {
	rights, err := n.listeners.access.RightsOf(r)
	if err != nil {
		httperror.Refuse(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": rights}) // fails only if the client is gone
}

// adminRoutes returns the endpoints for operators.
func (n *Node) adminRoutes() []route {
	own := http.NewServeMux()
	n.operation.Register(own)
	own.HandleFunc("POST /-/reload", n.serveReload)
	own.HandleFunc("PUT /-/reload", n.serveReload)
	queries := n.handlers.Load().queries.QueriesHandler("/admin/queries")
	routes := []route{
		{pattern: "/-/reload", need: access.AdminCluster, handler: own},
		{pattern: promql.Prefix + "/admin/", need: access.AdminCluster, handler: own},
		{pattern: promql.Prefix + "/admin/queries", need: access.AdminCluster, handler: queries},
		{pattern: promql.Prefix + "/admin/queries/", need: access.AdminCluster, handler: queries},
	}
	routes = unfiltered(routes)
	deletions := n.handlers.Load().queries.AdminHandler()
	for _, prefix := range promql.Prefixes() {
		routes = append(routes, route{pattern: prefix + "/admin/tsdb/", need: access.AdminTenant, handler: deletions})
	}
	for i := range routes {
		routes[i].handler = n.status.interruptible(n.signed(routes[i].handler))
	}
	return routes
}

// adminHandler serves the admin endpoints and profiles. It has a listener of its own on
// a loopback address, because it does not authenticate clients: the endpoints change
// what tenants see, and profiles cost CPU time and expose memory.
func (n *Node) adminHandler() *http.ServeMux {
	mux := http.NewServeMux()
	for _, r := range n.adminRoutes() {
		mux.Handle(r.pattern, n.listeners.access.Trusted(r.handler))
	}
	mux.HandleFunc("GET /{$}", n.serveAdminFrontPage)
	for path, profile := range map[string]http.HandlerFunc{
		"": pprof.Index, "cmdline": pprof.Cmdline, "profile": pprof.Profile, "symbol": pprof.Symbol, "trace": pprof.Trace,
	} {
		mux.Handle("/debug/pprof/"+path, n.status.interruptible(profile))
	}
	mux.HandleFunc("GET /debug/pprof", func(w http.ResponseWriter, _ *http.Request) {
		// The index has relative links. This redirect is relative too, because a proxy
		// may add a prefix.
		w.Header().Set("Location", "pprof/")
		w.WriteHeader(http.StatusTemporaryRedirect)
	})
	return mux
}
