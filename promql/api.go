package promql

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/grafana/regexp"
	"github.com/prometheus/common/route"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/rules"
	"github.com/prometheus/prometheus/util/features"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/instruments"
)

// The paths under which the API is served: Prometheus', Mimir's, and Cortex' former
// one.
const (
	Prefix       = "/api/v1"
	MimirPrefix  = "/prometheus/api/v1"
	CortexPrefix = "/api/prom/api/v1"
)

// Prefixes returns every path under which the API is served.
func Prefixes() []string { return []string{Prefix, MimirPrefix, CortexPrefix} }

// API serves Prometheus' HTTP API. It is safe for concurrent use.
type API struct {
	config  Config
	source  *queryable
	engine  boundedEngine
	parser  parser.Parser
	origin  *regexp.Regexp
	metrics *metrics
	// theirs are the metrics of upstream's engine and remote-read handler.
	theirs  *instruments.Passing
	turns   *queryTurns
	exports *queryTurns // which last as long as their clients read
	memory  *memory
	active  *activeQueries
	known   *familyCache
	handler http.Handler
	// federate is served outside of Prefixes.
	federate http.Handler
	started  time.Time
	answers  sync.Pool // of *sampledAnswer
}

// New creates the API. Its error names the invalid setting.
func New(config Config) (*API, error) {
	config, origin, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	m, err := newMetrics(config.Registerer)
	if err != nil {
		return nil, err
	}
	a := &API{
		config:  config,
		origin:  origin,
		metrics: m,
		theirs:  &instruments.Passing{Registerer: config.Registerer},
		turns:   newTurns(config.Engine.Concurrency, m.waiting),
		exports: newTurns(config.Read.Concurrency, m.waiting),
		memory:  newMemory(config.Engine, m.waiting),
		active:  newActiveQueries(config.Answered),
		known:   &familyCache{},
		started: time.Now(),
	}
	a.build()
	return a, nil
}

// WithConfig returns an API that replaces this one with another configuration. It keeps
// the metrics, so it ignores Config.Registerer, but those of Prometheus' engine and
// remote-read handler restart at zero. Running queries and new ones share their turns
// unless Engine.Concurrency changes.
func (a *API) WithConfig(config Config) (*API, error) {
	config, origin, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	next := &API{config: config, origin: origin, metrics: a.metrics, theirs: a.theirs, turns: a.turns, exports: a.exports, memory: a.memory, active: a.active, known: a.known, started: a.started}
	if config.Engine.Concurrency != a.turns.GetMaxConcurrent() {
		next.turns = newTurns(config.Engine.Concurrency, a.metrics.waiting)
	}
	next.memory.resize(config.Engine)
	if config.Read.Concurrency != a.exports.GetMaxConcurrent() {
		next.exports = newTurns(config.Read.Concurrency, a.metrics.waiting)
	}
	a.theirs.UnregisterAll()
	next.build()
	return next, nil
}

// build creates the parts that depend on the configuration.
func (a *API) build() {
	a.source = &queryable{of: readOf}
	registry := features.NewRegistry()
	a.registerFeatures(registry)
	options := ParserOptions()
	options.EnableExperimentalFunctions = true
	a.parser = boundedParser{parser.NewParser(options), a.config.Limits}
	allowed := newExperiments(a.parser, a.config.Engine.ExperimentalFunctions)
	a.engine = boundedEngine{newEngines(a.engineOptions(registry)), allowed, a.config.Limits, a.config.Engine, a.metrics, a.active, a.memory, a.config.Logger, a.config.Queried}

	known := map[string]bool{}
	router := route.New().WithInstrumentation(func(pattern string, h http.HandlerFunc) http.HandlerFunc {
		known[pattern] = true
		switch pattern {
		case "/read":
			h = a.read(h)
		case "/query":
			h = a.withDefaultRollup(h)
		case "/format_query", "/parse_query", "/query_exemplars":
			h = a.withFunctionsChecked(h)
		case "/openapi.yaml":
			h = a.serveOpenAPI()
		case "/features":
			h = a.serveFeatures(registry)
		case "/search/metric_names":
			h = a.withLabelLists(a.described(h))
		case "/labels", "/label/:name/values", "/search/label_names", "/search/label_values":
			h = a.withLabelLists(h)
		}
		return a.endpoint(endpointName(pattern), h)
	})
	a.upstreamAPI(registry).Register(router)
	a.handler = cutStalled(compressed(a.crossOrigin(a.routes(exact(router, known)))), a.config.WriteStall)
	a.federate = cutStalled(compressed(a.endpoint("federate", a.serveFederate)), a.config.WriteStall)
}

// ParserOptions are the PromQL options of a Prometheus server without feature flags: no
// experimental functions, range selectors or fill modifiers, but duration expressions,
// which the server always enables.
func ParserOptions() parser.Options {
	return parser.Options{ExperimentalDurationExpr: true}
}

func (a *API) engineOptions(registry features.Collector) upstream.EngineOpts {
	step := a.config.Engine.SubqueryStep.Milliseconds()
	return upstream.EngineOpts{
		Logger:                   a.config.Logger,
		Reg:                      a.theirs,
		MaxSamples:               a.config.Engine.MaxSamples,
		Timeout:                  a.config.Engine.Timeout,
		ActiveQueryTracker:       a.turns,
		LookbackDelta:            a.config.Engine.Lookback,
		NoStepSubqueryIntervalFn: func(int64) int64 { return step },
		// Prometheus always enables both since 2.33.
		EnableAtModifier:     true,
		EnableNegativeOffset: true,
		FeatureRegistry:      registry,
		Parser:               a.parser,
	}
}

// exact passes on only requests for patterns that upstream's router knows. For other
// paths, the router would guess the intended one and redirect to it without the prefix
// under which it is served.
func exact(router *route.Router, patterns map[string]bool) http.Handler {
	known := http.NewServeMux()
	for pattern := range patterns {
		if strings.Contains(pattern, "*") {
			continue // the handler of OPTIONS
		}
		parts := strings.Split(pattern, "/")
		for i, part := range parts {
			if name, variable := strings.CutPrefix(part, ":"); variable {
				parts[i] = "{" + name + "}"
			}
		}
		known.Handle(strings.Join(parts, "/"), router)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions {
			router.ServeHTTP(w, r)
			return
		}
		known.ServeHTTP(w, r)
	})
}

// routes adds the endpoints that this package serves itself in front of upstream's
// router.
func (a *API) routes(router http.Handler) http.Handler {
	mux := http.NewServeMux()
	own := func(pattern, endpoint string, h http.HandlerFunc) {
		mux.HandleFunc(pattern, a.endpoint(endpoint, h))
	}
	own("GET /series", "series", a.serveSeries)
	mux.Handle("HEAD /series", router) // it refuses HEAD
	own("POST /series", "series", a.serveSeries)
	for path, shape := range map[string]func(*http.Request) (exportShape, error){"/export": jsonLinesOf, "/export/csv": csvRowsOf} {
		export := a.certain(a.endpoint(endpointName(path), a.serveExport(shape)))
		mux.Handle("GET "+path, export)
		mux.Handle("POST "+path, export)
		mux.Handle("HEAD "+path, http.NotFoundHandler()) // it would read everything and send nothing
	}
	own("GET /metadata", "metadata", a.serveMetadata)
	own("GET /status/tsdb", "status_tsdb", a.serveTSDBStatus)
	own("POST /status/tsdb", "status_tsdb", a.serveTSDBStatus) // a selector may be too long for an address
	own("GET /status/buildinfo", "status_buildinfo", a.serveBuildInfo)
	own("GET /status/active_queries", "status_active_queries", a.serveActiveQueries(false))
	own("DELETE /status/active_queries/{id}", "status_active_queries", a.serveCancelQuery(false))
	own("POST /otlp/v1/metrics", "otlp", a.serveNotOffered)
	a.adminRoutes(mux, a.config.EnableAdmin && a.config.Admin != nil)
	// Grafana requests the values of a label by POST with the parameters in the URL;
	// upstream supports only GET.
	mux.HandleFunc("POST /label/{name}/values", func(w http.ResponseWriter, r *http.Request) {
		router.ServeHTTP(w, asGet(r))
	})
	mux.Handle("/", router)
	return mux
}

// endpoint adds to an endpoint's handler what all endpoints share.
func (a *API) endpoint(name string, h http.HandlerFunc) http.HandlerFunc {
	return a.metrics.instrument(name, a.tenanted(h))
}

// asGet converts a POST request to a GET request with the same parameters, including
// those of a form in the body.
func asGet(r *http.Request) *http.Request {
	get := r.Clone(r.Context())
	// Without a valid form in the body, only the URL's parameters remain.
	if err := get.ParseForm(); err == nil {
		get.URL.RawQuery = get.Form.Encode()
	}
	get.Method, get.Body, get.ContentLength = http.MethodGet, http.NoBody, 0
	return get
}

// endpointName returns the value of a metric's label for the pattern of a route:
// "/label/:name/values" becomes "label_values".
func endpointName(pattern string) string {
	var parts []string
	for part := range strings.SplitSeq(strings.Trim(pattern, "/"), "/") {
		switch {
		case strings.HasPrefix(part, ":"):
		case strings.HasPrefix(part, "*"):
			parts = append(parts, "options")
		default:
			parts = append(parts, strings.TrimSuffix(part, ".yaml"))
		}
	}
	return strings.Join(parts, "_")
}

// Register mounts the API under all Prefixes, and federation under its paths. More specific patterns of the same mux,
// such as that of the write path, take precedence.
func (a *API) Register(mux *http.ServeMux) {
	for _, prefix := range Prefixes() {
		mux.Handle(prefix, http.NotFoundHandler()) // otherwise it is redirected to the next line's pattern
		mux.Handle(prefix+"/", http.StripPrefix(prefix, a.handler))
	}
	for _, path := range FederatePaths() {
		mux.Handle(path, a.federate)
	}
}

// Evaluate evaluates an expression at one time for a tenant, outside of a request. The
// tenant's limits apply, and it waits for its turn as the tenant's requests do.
func (a *API) Evaluate(ctx context.Context, tenant, expression string, at time.Time) (upstream.Vector, error) {
	r := &request{ended: ctx.Err}
	var err error
	if r.source, err = a.sourceAt(quorate.ConsistencyDefault); err != nil {
		return nil, err
	}
	if err := a.find(ctx, r, []string{tenant}, quorate.ConsistencyDefault); err != nil {
		return nil, err
	}
	return rules.EngineQueryFunc(a.engine, a.source)(withRequest(ctx, r), expression, at)
}

// Engine returns the engine for evaluations outside of a request; see ForTenant.
func (a *API) Engine() upstream.QueryEngine { return a.engine }

// Close releases the engine. Stop the server first, so that no query is running.
func (a *API) Close() error { return a.engine.Close() }
