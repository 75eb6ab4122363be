package ruler

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/prometheus/notifier"
	"github.com/prometheus/prometheus/rules"

	"github.com/quorate/quorate/internal/ruler/notify"
	"github.com/quorate/quorate/promql"
)

// Notifier returns what delivers the alerts. The Ruler starts and closes it.
func (r *Ruler) Notifier() *notify.Notifier { return r.notifier }

// notify sends the alerts of one of the group's rules.
func (e *evaluation) notify(ctx context.Context, expression string, alerts ...*rules.Alert) {
	if len(alerts) == 0 || !e.mine() {
		return
	}
	tenant, _, err := e.ruler.config.Metadata.TenantByID(ctx, e.tenant)
	if err != nil {
		return
	}
	link := ""
	if base := e.ruler.config.ExternalURL; base != nil {
		link = strings.TrimSuffix(base.String(), "/") + promql.Prefix + "/query?query=" + url.QueryEscape(expression)
	}
	list := make([]*notifier.Alert, len(alerts))
	for i, a := range alerts {
		start := a.FiredAt.Truncate(time.Millisecond) // as the next node will restore it
		list[i] = &notifier.Alert{Labels: a.Labels, Annotations: a.Annotations, GeneratorURL: link, StartsAt: start, EndsAt: a.ValidUntil}
		if !a.ResolvedAt.IsZero() {
			list[i].EndsAt = a.ResolvedAt
		}
	}
	e.ruler.send(e.tenant, tenant.Name, list)
}
