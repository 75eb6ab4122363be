package node

import (
	"context"
	"fmt"
	"net/http"

	"github.com/quorate/quorate/internal/base/httpserver"
	"github.com/quorate/quorate/internal/config"
)

// listenHTTP binds the addresses of the two HTTP listeners.
func (n *Node) listenHTTP(ctx context.Context) (err error) {
	s := n.settings
	connections, err := httpserver.NewConnections(0, n.options.Registry)
	if err != nil {
		return fmt.Errorf("connections: %w", err)
	}
	if n.public, err = httpserver.Listen(ctx, httpserver.Config{
		Name: "http.listen", Address: s.HTTP.Listen, WebConfigFile: s.HTTP.WebConfigFile, Hosts: config.Split(s.HTTP.AllowedHosts),
		AuthenticateProbes: s.HTTP.AuthenticateProbes, Identify: func(r *http.Request) error { return n.access.Identify(r) }, Ready: n.status.ready, Connections: connections, Logger: n.logger,
	}); err != nil {
		return err
	}
	if n.access, err = n.newAccess(); err != nil {
		return fmt.Errorf("access control: %w", err)
	}
	if n.admin, err = httpserver.Listen(ctx, httpserver.Config{
		Name: "admin.listen", Address: s.Admin.Listen, Hosts: config.Split(s.Admin.AllowedHosts), Private: true,
		Ready: n.status.ready, Connections: connections, Logger: n.logger,
	}); err != nil {
		return err
	}
	return nil
}

// serveHTTP serves both listeners until Close. Until the node has started, it answers
// only probes. All other requests get the reason why they have to wait.
func (n *Node) serveHTTP(ctx context.Context) {
	ctx = context.WithoutCancel(ctx) // it bounds only the start
	for _, server := range []*httpserver.Server{n.public, n.admin} {
		n.background.Go(func() {
			if err := server.Serve(ctx); err != nil {
				n.status.fail(err)
			}
		})
	}
}

// frontPage is what curl shows at the node's address.
const frontPage = `Quorate %s

%s/api/v1/write    remote write 1.0 and 2.0
/api/v1/otlp     OpenTelemetry metrics
/api/v1/import   JSON lines; below it, csv and prometheus (text)
/write           InfluxDB line protocol
/api/v1/read     remote read
/api/v1/query    PromQL, and the rest of Prometheus' HTTP API beside it
/metrics         metrics of this server
/-/ready         whether it takes writes; /-/healthy, whether it runs

A Grafana data source of type Prometheus takes this address as its URL.
`

func (n *Node) serveFrontPage(w http.ResponseWriter, _ *http.Request) {
	pages := ""
	if n.settings.HTTP.Console {
		pages = "/ui/             the web console\n"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(w, frontPage, n.options.Version, pages)
}

// adminFrontPage is the same for the admin listener.
const adminFrontPage = `Quorate %s, administration of node %s

/api/v1/admin/sets    what this node has open; "quorate ctl" shows the cluster
/-/reload             reads the configuration again (POST)
/-/ready              whether the node takes writes; /-/healthy, whether it runs
/debug/pprof/         profiles

Writes, queries and /metrics are served on %s (http.listen).
`

func (n *Node) serveAdminFrontPage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(w, adminFrontPage, n.options.Version, n.member.identity.Node.Name, n.HTTPAddr())
}
