package ruler

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	commonconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/notifier"
	"github.com/prometheus/prometheus/rules"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/promql"
)

// Alertmanagers says where notifications go.
type Alertmanagers struct {
	// URLs are the Alertmanagers, which all get every notification. None means that there
	// are no notifications. A URL may have a user and a password.
	URLs []string
	// ExternalURL is the address under which people reach this server, for links in
	// notifications. Nil means that there is none.
	ExternalURL *url.URL
	// ExternalLabels are $externalLabels in templates. Notifications get those that they lack.
	ExternalLabels labels.Labels
	// TenantHeader names the tenant in each request. Empty means that none does.
	TenantHeader string
}

const (
	// drainTimeout bounds how long a stop waits for Alertmanagers.
	drainTimeout  = 5 * time.Second
	notifyTimeout = 10 * time.Second
	// queuedAlerts is the maximum number of alerts that wait for an Alertmanager, as in
	// Prometheus. The oldest are dropped.
	queuedAlerts = 10_000
)

// notifiers send the notifications of each tenant.
type notifiers struct {
	to      Alertmanagers
	config  config.Config
	targets map[string][]*targetgroup.Group // by the key of an Alertmanager's configuration
	// endpoints are the URLs that get the requests, without users and passwords.
	endpoints []*url.URL
	metrics   *metrics
	logger    *slog.Logger

	mu       sync.Mutex
	closed   bool
	byTenant map[quorate.TenantID]*notifier.Manager
	running  sync.WaitGroup
	ended    chan struct{} // is closed some time after close, and ends all requests
}

func newNotifiers(to Alertmanagers, m *metrics, logger *slog.Logger) (*notifiers, error) {
	n := &notifiers{to: to, metrics: m, logger: logger, targets: make(map[string][]*targetgroup.Group), byTenant: make(map[quorate.TenantID]*notifier.Manager), ended: make(chan struct{})}
	n.config.GlobalConfig.ExternalLabels = to.ExternalLabels
	for _, text := range to.URLs {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, quorate.Errorf(quorate.Invalid, "Alertmanager %q is no URL of the form http://host:port", text)
		}
		c := config.DefaultAlertmanagerConfig
		c.Scheme, c.PathPrefix, c.Timeout = u.Scheme, cmp.Or(u.Path, "/"), model.Duration(notifyTimeout)
		if u.User != nil {
			password, _ := u.User.Password()
			c.HTTPClientConfig.BasicAuth = &commonconfig.BasicAuth{Username: u.User.Username(), Password: commonconfig.Secret(password)}
		}
		n.config.AlertingConfig.AlertmanagerConfigs = append(n.config.AlertingConfig.AlertmanagerConfigs, &c)
		n.endpoints = append(n.endpoints, &url.URL{Scheme: u.Scheme, Host: u.Host, Path: path.Join(c.PathPrefix, "api", string(c.APIVersion), "alerts")})
		n.targets[fmt.Sprintf("config-%d", len(n.targets))] = []*targetgroup.Group{{Targets: []model.LabelSet{{model.AddressLabel: model.LabelValue(u.Host)}}}}
	}
	return n, nil
}

// Alertmanagers returns the URLs that get notifications, as Prometheus lists them: with the path of
// the API, and without secrets. The result must not be changed.
func (r *Ruler) Alertmanagers() []*url.URL { return r.notifiers.endpoints }

// send sends alerts of a tenant, which has a name now.
func (n *notifiers) send(tenant quorate.TenantID, name string, alerts []*notifier.Alert) {
	if len(n.targets) == 0 || len(alerts) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	manager := n.byTenant[tenant]
	if manager == nil {
		var err error
		if manager, err = n.start(name); err != nil {
			n.logger.Error("notifications cannot be sent", "err", err)
			return
		}
		n.byTenant[tenant] = manager
	}
	manager.Send(alerts...)
}

// start starts the notifier of a tenant.
func (n *notifiers) start(tenant string) (*notifier.Manager, error) {
	manager := notifier.NewManager(&notifier.Options{
		QueueCapacity: queuedAlerts, DrainOnShutdown: true,
		Do: func(ctx context.Context, client *http.Client, r *http.Request) (*http.Response, error) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			go func() {
				select {
				case <-n.ended:
					cancel()
				case <-ctx.Done():
				}
			}()
			if n.to.TenantHeader != "" {
				r.Header.Set(n.to.TenantHeader, tenant)
			}
			answer, err := client.Do(r.WithContext(ctx))
			result := "ok"
			if err != nil || answer.StatusCode/100 != 2 {
				result = "failed"
			}
			n.metrics.notifications.WithLabelValues(result).Inc()
			return answer, err
		},
	}, model.UTF8Validation, n.logger)
	if err := manager.ApplyConfig(&n.config); err != nil {
		return nil, err
	}
	targets := make(chan map[string][]*targetgroup.Group)
	n.running.Go(func() { manager.Run(targets) })
	targets <- n.targets
	targets <- nil // is taken when the targets are known; an alert before that would be lost
	return manager, nil
}

// keep stops the notifiers of all tenants but the given ones.
func (n *notifiers) keep(tenants map[quorate.TenantID]bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for tenant, manager := range n.byTenant {
		if !tenants[tenant] {
			manager.Stop()
			delete(n.byTenant, tenant)
		}
	}
}

// close sends what is waiting and stops.
func (n *notifiers) close() {
	n.mu.Lock()
	n.closed = true
	for _, manager := range n.byTenant {
		manager.Stop()
	}
	n.mu.Unlock()
	defer time.AfterFunc(drainTimeout, func() { close(n.ended) }).Stop()
	n.running.Wait()
}

// notify sends the alerts of one of the group's rules.
func (e *evaluation) notify(_ context.Context, expression string, alerts ...*rules.Alert) {
	if len(alerts) == 0 || !e.mine() {
		return
	}
	tenant, found := e.ruler.config.Metadata.TenantName(e.tenant)
	if !found {
		return
	}
	link := ""
	if base := e.ruler.config.Alertmanagers.ExternalURL; base != nil {
		link = strings.TrimSuffix(base.String(), "/") + promql.Prefix + "/query?query=" + url.QueryEscape(expression)
	}
	list := make([]*notifier.Alert, len(alerts))
	for i, a := range alerts {
		list[i] = &notifier.Alert{Labels: a.Labels, Annotations: a.Annotations, GeneratorURL: link, StartsAt: e.firedAt(a), EndsAt: a.ValidUntil}
		if !a.ResolvedAt.IsZero() {
			list[i].EndsAt = a.ResolvedAt
		}
	}
	e.ruler.send(e.tenant, tenant, list)
}

// firedAt returns when an alert began to fire: at the group's first time after the alert
// was active for long enough. Every node finds the same, so that an alert is not new when
// its group has moved. Only whole seconds of ActiveAt are stored.
func (e *evaluation) firedAt(a *rules.Alert) time.Time {
	rule, ok := e.current().(*rules.AlertingRule)
	if !ok {
		return a.FiredAt
	}
	fires := a.ActiveAt.Truncate(time.Second).Add(rule.HoldDuration())
	slot := e.group.EvalTimestamp(fires.UnixNano())
	if slot.Before(fires) {
		slot = slot.Add(e.group.Interval())
	}
	return slot
}
