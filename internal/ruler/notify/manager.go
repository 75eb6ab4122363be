package notify

import (
	"log/slog"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/notifier"
)

// targetGroups has the targets of each entry of the configuration, by Prometheus' key for it.
type targetGroups = map[string][]*targetgroup.Group

// manager is Prometheus' notifier with the channel that gives it targets.
type manager struct {
	*notifier.Manager
	updates chan targetGroups
}

func newManager(entries config.AlertmanagerConfigs, options *notifier.Options, logger *slog.Logger) (*manager, error) {
	m := &manager{notifier.NewManager(options, model.UTF8Validation, logger), make(chan targetGroups)}
	return m, m.ApplyConfig(&config.Config{AlertingConfig: config.AlertingConfig{AlertmanagerConfigs: entries}})
}

// run returns after Stop.
func (m *manager) run() { m.Run(m.updates) }

// update returns when the targets are in effect. It must not be called after Stop.
func (m *manager) update(groups targetGroups) {
	m.updates <- groups
	m.updates <- nil // is received when the first is applied
}
