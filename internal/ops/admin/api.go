package admin

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/klauspost/compress/gzhttp"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/cluster/reader"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/ops/metricreport"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/ops/retentionreport"
	"github.com/quorate/quorate/internal/ops/usage"
	"github.com/quorate/quorate/internal/ops/vitals"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc"
)

// MetadataGroup gives this node's view of the metadata group.
type MetadataGroup interface {
	// Leader returns the node that leads the group, or zero if none is known.
	Leader() quorate.NodeID
	// Heartbeats returns the last heartbeat of each node that this node has received as
	// leader.
	Heartbeats() []metasvc.Heartbeat
	// Controller returns the controller of this node's metadata replica, or nil if it
	// has none.
	Controller() *metasvc.Controller
}

// Replicas gives access to this node's replicas.
type Replicas interface {
	// Sets returns the sets that have a replica here.
	Sets() []lifecycle.SetStatus
	// Settled reports whether a sealed set is served from its file here.
	Settled(set quorate.ReplicaSetID) bool
	// Followers describes the Raft groups that this node leads.
	Followers(ctx context.Context) []lifecycle.Followers
	// Exhausted reports whether the disk is too full to store entries.
	Exhausted() bool
	// FlushAll writes all data in memory to files, and waits for the result.
	FlushAll(ctx context.Context) (lifecycle.FlushReport, error)
	// DiscardUnserved gives up the samples that are here although no query finds them.
	DiscardUnserved(ctx context.Context) (lifecycle.Unserved, error)
	// Checksum returns the checksum of the samples in a set's replica.
	Checksum(ctx context.Context, set quorate.ReplicaSetID) (lifecycle.Checksum, error)
	// Remains reads what is left of a replica, which may be broken.
	Remains(ctx context.Context, set *metasvc.ReplicaSet, id quorate.ReplicaID) (lifecycle.Remains, error)
	// TransferLeadership transfers the leadership of a set from this node to another
	// replica. It returns nil when that replica leads.
	TransferLeadership(ctx context.Context, set quorate.ReplicaSetID, to quorate.ReplicaID) error
}

// Config configures an API. All fields are required.
type Config struct {
	// Node is this node.
	Node quorate.NodeID
	// Client reads the map and changes it.
	Client   *metasvc.Client
	Metadata MetadataGroup
	Replicas Replicas
	Peers    nodeproto.Port
	// Costs has what tenants cost this node.
	Costs *usage.Collector
	// Metrics reports the cost and use of metrics.
	Metrics *metricreport.Reporter
	// Reader reads the stored series.
	Reader *reader.Reader
	// Retentions reports the effect of retentions.
	Retentions retentionreport.Reporter
	// MultiTenant reports whether requests name their tenants.
	MultiTenant bool
	// Limits returns the limits of a tenant, and its current name.
	Limits func(ctx context.Context, tenant string) (name string, l *limits.Limits, err error)
	// TenantsFile returns the path of the file in whose state the tenants are kept, or "".
	TenantsFile func() string
	// TokensFile has the tokens that are not in the metadata.
	TokensFile *access.LiveFile
	// TokensRequired reports whether http.listen rejects senders without credentials.
	TokensRequired func() bool
	// ReplaceAfter is how long a node may be silent before its replicas are replaced.
	ReplaceAfter time.Duration
	// Position returns the position of a tenant's writes that a text names, for forwarders.
	Position func(ctx context.Context, tenant quorate.TenantID, text string) (string, error)
	// Report returns what this node says about itself.
	Report func() problems.Report
	// Stopping reports whether this node has begun to stop.
	Stopping func() bool
	// Crashing reports whether this node is in a crash loop.
	Crashing func() bool
	// TryCertificates reads the files of this node's listeners, and returns their faults by listener.
	TryCertificates func(context.Context) map[string]problems.CertificateFault
	// Vitals remembers how this node has done.
	Vitals   *vitals.Recorder
	Queries  Queries
	Backups  Backups
	Archives Archives
	// Now is the clock.
	Now    func() time.Time
	Logger *slog.Logger
}

// API leads the requests of operators and of other nodes to the parts that serve them. It is safe
// for concurrent use.
type API struct {
	client *metasvc.Client

	cluster    *inspector
	costs      *tenantCosts
	watcher    *watcher
	vitals     *vitalsAPI
	tokens     *tokenAPI
	forwarders *forwarderAPI
	queries    *queryAPI
	tenants    *tenantAPI
	metrics    *metricAPI
	retention  *retentionAPI
	buckets    *bucketAPI
	policies   *policyAPI
	nodes      *nodeAPI
	stops      *stopAPI
	membership *memberAPI
	sets       *setAPI
	meta       *metaAPI
	archive    *archiveAPI
	recovery   *recoveryAPI
}

// New returns an API. From now on, it also responds to other nodes.
func New(c Config) *API {
	tenancy := registry.Registry{Client: c.Client}
	a := &API{client: c.Client}
	a.cluster = &inspector{
		self: c.Node, client: c.Client, metadata: c.Metadata, local: c.Replicas, peers: c.Peers, report: c.Report, now: c.Now,
		logger: c.Logger,
	}
	a.costs = &tenantCosts{client: c.Client, cluster: a.cluster, usage: c.Costs, limits: c.Limits, now: c.Now}
	a.watcher = newWatcher(c, a.cluster, a.costs)
	a.vitals = &vitalsAPI{cluster: a.cluster, watcher: a.watcher, vital: c.Vitals, now: c.Now}
	a.tokens = &tokenAPI{client: c.Client, tokensFile: c.TokensFile, required: c.TokensRequired, now: c.Now}
	a.forwarders = &forwarderAPI{self: c.Node, client: c.Client, cluster: a.cluster, position: c.Position, report: c.Report, logger: c.Logger}
	a.queries = &queryAPI{self: c.Node, client: c.Client, cluster: a.cluster, queries: c.Queries}
	a.retention = &retentionAPI{
		client: c.Client, tenancy: tenancy, tenantsFile: c.TenantsFile, reader: c.Reader, reports: c.Retentions, multiTenant: c.MultiTenant, now: c.Now,
	}
	a.tenants = &tenantAPI{
		client: c.Client, cluster: a.cluster, costs: a.costs, retention: a.retention, tenancy: tenancy, tenantsFile: c.TenantsFile, limits: c.Limits, now: c.Now,
	}
	a.metrics = &metricAPI{tenancy: tenancy, reports: c.Metrics, multiTenant: c.MultiTenant}
	a.buckets = &bucketAPI{client: c.Client, cluster: a.cluster, local: c.Replicas, now: c.Now}
	a.policies = &policyAPI{client: c.Client, cluster: a.cluster, retention: a.retention, tenancy: tenancy, tenantsFile: c.TenantsFile, now: c.Now}
	a.nodes = &nodeAPI{client: c.Client, cluster: a.cluster, metadata: c.Metadata, now: c.Now}
	a.stops = &stopAPI{
		self: c.Node, client: c.Client, cluster: a.cluster, metadata: c.Metadata, local: c.Replicas,
		stopping: c.Stopping, crashing: c.Crashing, tryCertificates: c.TryCertificates,
	}
	a.membership = &memberAPI{self: c.Node, client: c.Client, cluster: a.cluster, local: c.Replicas}
	a.sets = &setAPI{self: c.Node, client: c.Client, cluster: a.cluster, local: c.Replicas, now: c.Now}
	a.meta = &metaAPI{client: c.Client, cluster: a.cluster, metadata: c.Metadata}
	a.archive = &archiveAPI{client: c.Client, cluster: a.cluster, metadata: c.Metadata, backups: c.Backups, archives: c.Archives, now: c.Now}
	a.recovery = &recoveryAPI{
		self: c.Node, client: c.Client, cluster: a.cluster, archive: a.archive, local: c.Replicas, backups: c.Backups, archives: c.Archives,
		report: c.Report, now: c.Now, logger: c.Logger,
	}
	a.handlePeers(c.Peers)
	return a
}

// Register adds the endpoints to a listener's mux.
func (a *API) Register(mux *http.ServeMux) {
	mux.HandleFunc("GET /api/v1/admin/meta/dump", a.meta.serveDump)
	a.register(mux, a.retention.endpoints())
	a.register(mux, leftoverAPI{a.retention.tenancy}.endpoints())
	a.registerArchive(mux)
	a.register(mux, endpoints{
		"GET /api/v1/admin/problems":            a.watcher.problems,
		"GET /api/v1/admin/notes":               a.meta.notes,
		"GET /api/v1/admin/moves":               a.meta.moves,
		"GET /api/v1/admin/events":              a.watcher.events,
		"GET /api/v1/admin/vitals":              a.vitals.show,
		"POST /api/v1/admin/flush":              a.sets.flush,
		"GET /api/v1/admin/sets":                a.sets.localSets,
		"GET /api/v1/admin/format":              a.nodes.format,
		"GET /api/v1/admin/nodes":               a.nodes.list,
		"GET /api/v1/admin/describe/node":       a.nodes.describeNode,
		"POST /api/v1/admin/nodes/drain":        a.nodes.changeNode((*metasvc.Client).DrainNode, metasvc.NodeDraining),
		"POST /api/v1/admin/nodes/undrain":      a.nodes.changeNode((*metasvc.Client).UndrainNode, metasvc.NodeActive),
		"POST /api/v1/admin/nodes/remove":       a.nodes.changeNode((*metasvc.Client).RemoveNode, metasvc.NodeRemoved),
		"GET /api/v1/admin/nodes/ok-to-stop":    a.stops.okToStop,
		"POST /api/v1/admin/nodes/ok-to-stop":   a.stops.okToStop,
		"GET /api/v1/admin/tenants":             a.tenants.list,
		"GET /api/v1/admin/tenants/top":         a.costs.topTenants,
		"GET /api/v1/admin/tenants/ledger":      a.tenants.ledger,
		"GET /api/v1/admin/describe/tenant":     a.tenants.describeTenant,
		"POST /api/v1/admin/tenants/retention":  a.tenants.setRetention,
		"POST /api/v1/admin/tenants/create":     a.tenants.createTenant,
		"POST /api/v1/admin/tenants/delete":     a.tenants.deleteTenant,
		"POST /api/v1/admin/tenants/recover":    a.tenants.recoverTenant,
		"POST /api/v1/admin/tenants/rename":     a.tenants.renameTenant,
		"POST /api/v1/admin/tenants/unalias":    a.tenants.dropAlias,
		"POST /api/v1/admin/tenants/move":       a.tenants.moveTenant,
		"GET /api/v1/admin/tenants/limits":      readOnly(a.tenants.tenantLimits, "limit"),
		"POST /api/v1/admin/tenants/limits":     a.tenants.setLimits,
		"GET /api/v1/admin/metrics":             a.metrics.list,
		"GET /api/v1/admin/metrics/savings":     savingsAPI{a.retention, a.metrics.reports}.advise,
		"GET /api/v1/admin/describe/metric":     a.metrics.describe,
		"GET /api/v1/admin/pairs":               a.tenants.pairs,
		"GET /api/v1/admin/tokens":              a.tokens.list,
		"POST /api/v1/admin/tokens/create":      a.tokens.createToken,
		"POST /api/v1/admin/tokens/revoke":      a.tokens.revokeToken,
		"GET /api/v1/admin/forwarders":          a.forwarders.list,
		"POST /api/v1/admin/forwarders/set":     a.forwarders.setForwarder,
		"POST /api/v1/admin/forwarders/remove":  a.forwarders.removeForwarder,
		"GET /api/v1/admin/policies":            a.policies.list,
		"GET /api/v1/admin/describe/policy":     a.policies.describePolicy,
		"POST /api/v1/admin/policies/alter":     a.policies.alterPolicy,
		"POST /api/v1/admin/policies/create":    a.policies.createPolicy,
		"POST /api/v1/admin/policies/reopen":    a.policies.reopenPolicy,
		"GET /api/v1/admin/buckets":             a.buckets.list,
		"GET /api/v1/admin/describe/bucket":     a.buckets.describeBucket,
		"POST /api/v1/admin/cut":                a.buckets.cut,
		"POST /api/v1/admin/seal":               a.buckets.seal,
		"GET /api/v1/admin/cluster/sets":        a.sets.clusterSets,
		"GET /api/v1/admin/describe/set":        a.sets.describeSet,
		"GET /api/v1/admin/sets/checksum":       a.sets.setChecksums,
		"POST /api/v1/admin/sets/repair":        a.membership.repair,
		"POST /api/v1/admin/sets/transfer":      a.membership.transfer,
		"POST /api/v1/admin/sets/members":       a.membership.members,
		"GET /api/v1/admin/recover":             a.recovery.recoverSets,
		"POST /api/v1/admin/recover":            a.recovery.recoverSets,
		"GET /api/v1/admin/replicas":            a.sets.replicas,
		"POST /api/v1/admin/salvage/discard":    a.sets.discardUnserved,
		"GET /api/v1/admin/checksums":           a.sets.checksums,
		"GET /api/v1/admin/meta":                a.meta.showDump,
		"GET /api/v1/admin/controllers":         a.meta.fromLeader("list"),
		"GET /api/v1/admin/controllers/plan":    a.meta.fromLeader("plan"),
		"POST /api/v1/admin/controllers/pause":  a.meta.atAll("pause"),
		"POST /api/v1/admin/controllers/resume": a.meta.atAll("resume"),

		"POST /api/v1/admin/tokens/create-confined": a.tokens.createConfinedToken,

		"GET /api/v1/admin/cluster/queries":         a.queries.clusterQueries,
		"POST /api/v1/admin/cluster/queries/cancel": a.queries.cancelQuery,
	})
}

func (a *API) registerArchive(mux *http.ServeMux) {
	a.register(mux, endpoints{
		"GET /api/v1/admin/archive":            a.archive.archiveStatus,
		"POST /api/v1/admin/archive/check":     a.archive.checkArchive,
		"GET /api/v1/admin/archive/forks":      a.archive.listForks,
		"POST /api/v1/admin/archive/take-back": a.archive.takeForksBack,
		"POST /api/v1/admin/archive/give-up":   a.archive.giveForksUp,
		"POST /api/v1/admin/archive/reset":     a.archive.resetArchive,
		"GET /api/v1/admin/backups":            a.archive.listBackups,
		"POST /api/v1/admin/backups/create":    a.archive.createBackup,
		"POST /api/v1/admin/backups/remove":    a.archive.removeBackup,
		"POST /api/v1/admin/restore/finish":    a.archive.finishRestore,
	})
}

// endpoints has what serves each pattern.
type endpoints map[string]func(*http.Request) (any, error)

// readOnly serves the GET of a path whose POST makes a change, and rejects the parameters of that
// change. After a redirect, clients repeat a POST as a GET, and would take its success for the change.
func readOnly(serve func(*http.Request) (any, error), changing ...string) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		for _, name := range changing {
			if r.FormValue(name) != "" {
				return nil, quorate.Errorf(quorate.Invalid, "nothing was changed: the parameter %s needs a POST, but a GET has arrived, as after a redirect", name)
			}
		}
		return serve(r)
	}
}

func (a *API) register(mux *http.ServeMux, all endpoints) {
	for pattern, serve := range all {
		mux.Handle(pattern, gzhttp.GzipHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			data, err := a.serveNewest(serve, r)
			if r.Method == http.MethodPost {
				a.watcher.outdated.Store(true)
			}
			respond(w, r, data, err)
		})))
	}
}

// serveNewest serves a request. If that finds something missing, which another node may have
// just created, it serves the request again with the newest metadata.
func (a *API) serveNewest(serve func(*http.Request) (any, error), r *http.Request) (any, error) {
	seen := a.client.Map()
	data, err := serve(r)
	if quorate.KindOf(err) != quorate.NotFound {
		return data, err
	}
	if unsure := a.client.ConfirmMap(r.Context()); unsure != nil {
		return nil, quorate.Errorf(quorate.Unavailable, "%w, as far as this node knows: %w", err, unsure)
	}
	if a.client.Map() == seen {
		return data, err
	}
	return serve(r)
}

// WatchProblems remembers what goes wrong in the cluster, until the context ends.
func (a *API) WatchProblems(ctx context.Context) { a.watcher.run(ctx) }

// ShortSets returns how many sets lack a usable replica, as of the last look, or NaN if that is not
// known.
func (a *API) ShortSets() float64 { return a.watcher.shortSets() }

// UnconfirmedRetentions returns the number of tenants of which an unconfirmed change by a file hides samples.
func (a *API) UnconfirmedRetentions() (tenants float64) {
	for _, f := range a.watcher.retentions.Findings() {
		if f.Unconfirmed != nil {
			tenants++
		}
	}
	return tenants
}

// Cost returns what a tenant costs the cluster, without its name.
func (a *API) Cost(ctx context.Context, tenant quorate.TenantID) (TenantCost, error) {
	total, err := a.costs.clusterCosts(ctx)
	return total[tenant], err
}
