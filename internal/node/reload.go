package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
)

// reloadMetrics report the result of the last reload of the configuration, and of the last
// reading of the file with tenants. They also remember the errors.
type reloadMetrics struct {
	successful  prometheus.Gauge
	succeeded   prometheus.Gauge
	tenantsFile prometheus.Gauge

	mu      sync.Mutex
	refused []problems.RefusedFile
}

// The files whose errors reloadMetrics remembers.
const (
	configName      = problems.ConfigurationFile
	tenantsFileName = problems.TenantsFile
)

// note remembers why a file is not in effect. Nil means that it is.
func (m *reloadMetrics) note(name string, err error, now time.Time) {
	gauge, inEffect := m.successful, 0.0
	if name == tenantsFileName {
		gauge = m.tenantsFile
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	at := slices.IndexFunc(m.refused, func(f problems.RefusedFile) bool { return f.Name == name })
	switch {
	case err == nil:
		inEffect = 1
		if at >= 0 {
			m.refused = slices.Delete(m.refused, at, at+1)
		}
	case at >= 0:
		m.refused[at].Why = err.Error()
	default:
		m.refused = append(m.refused, problems.RefusedFile{Name: name, Why: err.Error(), Since: now})
	}
	gauge.Set(inEffect)
}

func (m *reloadMetrics) notInEffect() []problems.RefusedFile {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.refused)
}

func newReloadMetrics(r prometheus.Registerer) (*reloadMetrics, error) {
	m := &reloadMetrics{
		successful: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_config_last_reload_successful", Help: "Whether the last reading of the configuration succeeded.",
		}),
		succeeded: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_config_last_reload_success_timestamp_seconds", Help: "When the configuration was last read successfully.",
		}),
		tenantsFile: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_tenants_file_applied", Help: "Whether the cluster has the state of the tenants file. It is 0 only on the metadata leader, while the file is invalid or a change fails.",
		}),
	}
	m.tenantsFile.Set(1)
	return m, instruments.Register(r, m.successful, m.succeeded, m.tenantsFile)
}

// openGateway has a gateway serve the current settings, and all later ones.
func (n *Node) openGateway(g *gateway) error {
	n.reloading.Lock() // one may wait for the first listener to answer
	defer n.reloading.Unlock()
	n.gateway = g
	return g.buildHandlers()
}

// Reload reads the configuration again. It applies the settings that can change while
// the node runs. The result names the others, which keep their values. After an error
// nothing has changed.
func (n *Node) Reload() (config.Reload, error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	if n.status.stopping.Load() {
		return config.Reload{}, errStopping
	}
	done, err := n.live.Reload(n.applySettings)
	if err != nil {
		n.reloads.note(configName, err, n.options.Now())
		n.logger.Error("the configuration was not reloaded, and nothing has changed", "err", err)
		return done, err
	}
	if tls := config.WebConfigHasTLS(n.settings.HTTP.WebConfigFile); tls != n.servesTLS {
		done.Kept = append(done.Kept, config.Change{Setting: "http.web_config_file", From: protocolOf(n.servesTLS), To: protocolOf(tls)})
	}
	n.noteReload()
	n.logger.Info("configuration reloaded", "changed", len(done.Changed))
	for _, c := range done.Changed {
		n.logger.Info("setting changed", "setting", c.Setting, "from", c.From, "to", c.To)
	}
	for _, c := range done.Kept {
		n.logger.Warn("setting needs a restart", "setting", c.Setting, "stays", c.From, "configured", c.To)
	}
	return done, nil
}

func (n *Node) noteReload() {
	n.reloads.note(configName, nil, n.options.Now())
	n.reloads.succeeded.Set(float64(n.options.Now().UnixMilli()) / 1000)
}

// applySettings applies reloaded settings. After an error nothing has changed.
func (n *Node) applySettings(next *config.Config, changed []config.Change) error {
	if next.Access.TokensFile == n.live.Current().Access.TokensFile {
		return n.gateway.applyLimits(next, changed)
	}
	tokens, err := ReadTokens(next)
	if err != nil {
		return err
	}
	if err := n.gateway.applyLimits(next, changed); err != nil {
		return err
	}
	n.listeners.access.File().Use(tokens)
	return nil
}

// serveReload answers as Prometheus does: 200, or 500 with the reason. It also reports
// which settings have changed and which have not.
func (n *Node) serveReload(w http.ResponseWriter, _ *http.Request) {
	done, err := n.Reload()
	if err != nil {
		http.Error(w, "failed to reload the configuration, and nothing has changed: "+err.Error(), http.StatusInternalServerError)
		return
	}
	var lines strings.Builder
	for _, c := range done.Changed {
		fmt.Fprintf(&lines, "%s is %s now, and was %s\n", c.Setting, orEmpty(c.To), orEmpty(c.From))
	}
	for _, c := range done.Kept {
		fmt.Fprintf(&lines, "%s stays %s until a restart; the configuration says %s\n", c.Setting, orEmpty(c.From), orEmpty(c.To))
	}
	if lines.Len() == 0 {
		lines.WriteString("no setting has changed\n")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Write([]byte(lines.String()))
}

func protocolOf(tls bool) string {
	if tls {
		return "HTTPS"
	}
	return "plain HTTP"
}

func orEmpty(value string) string {
	if value == "" {
		return "empty"
	}
	return value
}
