package ruler

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	upstream "github.com/prometheus/prometheus/promql"
	"github.com/stretchr/testify/require"
)

func TestAnEditDoesNotMoveTheStartOfAnAlert(t *testing.T) {
	group := func(interval, rule string) string {
		return fmt.Sprintf("name: g\ninterval: %s\nrules: [{alert: Hot, %s}]", interval, rule)
	}
	for name, c := range map[string]struct{ before, after string }{
		"a longer for":                {"5m", group("1m", "expr: m, for: 20m")},
		"a shorter for":               {"30m", group("1m", "expr: m, for: 1m")},
		"no for":                      {"5m", group("1m", "expr: m")},
		"another interval":            {"5m", group("7m", "expr: m, for: 5m")},
		"a longer for, and it ends":   {"5m", group("1m", "expr: none, for: 1d")},
		"a shorter for, and it fires": {"1d", group("1m", "expr: m, for: 5m")},
	} {
		for _, restart := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w, end := newWorld(t), time.Now().Add(110*time.Minute)
				w.query = func(expression string, at time.Time) (upstream.Vector, error) {
					if expression == "none" || at.After(end) {
						return nil, nil
					}
					return found(at, "a"), nil
				}
				stop := w.evaluate(t, "n1", group("1m", "expr: m, for: "+c.before))
				pass(t, 80*time.Minute) // longer than rememberFor
				if restart {
					stop()
					stop = w.evaluate(t, "n1", c.after)
				} else {
					edited := *w.last.running[1].record.Load()
					edited.Text = c.after
					w.last.running[1].change(&edited)
				}
				pass(t, 15*time.Minute)
				stop()
				defer w.evaluate(t, "n2", c.after)()
				pass(t, 30*time.Minute)
				require.Len(t, w.wasSent(), 1, "%s, restart %v", name, restart)
				require.Len(t, w.notifications(), 2, "firing and resolved: %s, restart %v", name, restart)
				require.Empty(t, w.backwards, name)
			})
		}
	}
}

func TestAlertsOfDifferentDaysKeepTheirStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, begin := newWorld(t), time.Now()
		w.query = func(_ string, at time.Time) (upstream.Vector, error) {
			return found(at, []string{"a", "b", "c", "d"}[:min(4, 1+at.Sub(begin)/(20*time.Hour))]...), nil
		}
		for _, hold := range []string{"5h", "1h", "9h"} {
			stop := w.evaluate(t, "n"+hold, "name: g\ninterval: 1h\nrules: [{alert: Hot, expr: m, for: "+hold+"}]")
			pass(t, 70*time.Hour)
			stop()
		}
		require.Len(t, w.notifications(), 4)
	})
}
