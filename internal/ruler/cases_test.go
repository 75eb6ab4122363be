package ruler

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	upstream "github.com/prometheus/prometheus/promql"
)

// groupWith returns a group that is evaluated each minute.
func groupWith(rules string) string {
	return "name: g\ninterval: 1m\nquery_offset: 0s\nrules:\n" + rules
}

func TestARuleThatFailsStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.query = func(expression string, at time.Time) (upstream.Vector, error) {
			if expression == "bad" {
				return nil, errors.New("many-to-many matching not allowed")
			}
			return found(at, "a"), nil
		}
		defer w.evaluate(t, "n1", groupWith("- {record: recorded, expr: m}\n- {alert: Good, expr: m}\n- {alert: Bad, expr: bad}\n"))()
		pass(t, 10*time.Minute)
		if samples, sent := len(w.times(t, "recorded")), w.wasSent(); samples < 9 || len(sent) != 1 {
			t.Errorf("the other rules have written %d samples and sent %q", samples, sent)
		}
	})
}

// Many have a warning and a page for the same expression, under one name.
func TestAlertsOfOneNameStartBeforeTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		begin := time.Now()
		w.query = func(_ string, at time.Time) (upstream.Vector, error) {
			if at.Sub(begin) > 40*time.Minute {
				return found(at, "a", "b"), nil
			}
			return found(at, "a"), nil
		}
		defer w.evaluate(t, "n1", groupWith(`
- {alert: Slow, expr: m, for: 30m, labels: {severity: critical}}
- {alert: Slow, expr: m, for: 5m, labels: {severity: warning}}
`))()
		pass(t, 50*time.Minute)
		if len(w.wasSent()) != 3 || len(w.backwards) > 0 {
			t.Errorf("sent were %q, and these ended before they started: %q", w.wasSent(), w.backwards)
		}
	})
}

func TestAnAlertOverRecordedSeries(t *testing.T) {
	for name, c := range map[string]struct {
		rules string
		want  int // alerts
	}{
		"what is recorded is never absent": {"- {record: 'up:sum', expr: vector(1)}\n- {alert: Absent, expr: 'absent(up:sum)', keep_firing_for: 10m}\n", 0},
		"an alert is known after a pause":  {"- {record: 'errors:sum', expr: vector(1)}\n- {alert: Errors, expr: 'errors:sum > 0', for: 5m}\n", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.query = w.stored(t)
			stop := w.evaluate(t, "n1", groupWith(c.rules))
			pass(t, 12*time.Minute)
			stop()
			pass(t, 7*time.Minute) // longer than the lookback
			defer w.evaluate(t, "n2", groupWith(c.rules))()
			pass(t, 12*time.Minute)
			if sent := w.wasSent(); len(sent) != c.want {
				t.Errorf("%s: sent were %q", name, sent)
			}
		})
	}
}

func TestAPendingAlertCountsOnlyEvaluatedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		text := groupWith("- {alert: Later, expr: m, for: 30m}\n")
		stop := w.evaluate(t, "n1", text)
		pass(t, 10*time.Minute)
		stop()
		pass(t, 45*time.Minute)
		defer w.evaluate(t, "n2", text)()
		pass(t, 15*time.Minute)
		if sent := w.wasSent(); len(sent) > 0 {
			t.Errorf("after 25 minutes, sent were %q", sent)
		}
		pass(t, 10*time.Minute)
		if len(w.wasSent()) != 1 {
			t.Error("after 35 minutes, nothing was sent")
		}
	})
}

func TestProtocol31AnEvaluationWithoutMapLeaseHasNoResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.query = func(_ string, at time.Time) (upstream.Vector, error) {
			w.lost.Store(true)
			return found(at, "a"), nil
		}
		defer w.evaluate(t, "n1", groupWith("- {record: recorded, expr: m}\n- {alert: AtOnce, expr: m}\n"))()
		pass(t, 5*time.Minute)
		if samples, sent := len(w.times(t, "recorded")), w.wasSent(); samples+len(sent) > 0 {
			t.Errorf("%d samples were written and %q sent", samples, sent)
		}
	})
}

func TestRulesOfADeletedTenantRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.deleted.Store(true)
		defer w.evaluate(t, "n1", groupWith("- {record: recorded, expr: m}\n- {alert: AtOnce, expr: m}\n"))()
		pass(t, 5*time.Minute)
		if samples, sent := len(w.times(t, "recorded")), w.wasSent(); samples+len(sent) > 0 {
			t.Errorf("%d samples were written and %q sent", samples, sent)
		}
		w.deleted.Store(false)
		pass(t, 5*time.Minute)
		if len(w.times(t, "recorded")) != 5 || len(w.wasSent()) != 1 {
			t.Error("the rules do not go on afterwards")
		}
	})
}

func TestLargeResultsAreWrittenInParts(t *testing.T) {
	const written = 2000 // series in a message of writepath.StoreSeries
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.query = func(_ string, at time.Time) (upstream.Vector, error) {
			jobs := make([]string, written+1)
			for i := range jobs {
				jobs[i] = fmt.Sprint(i)
			}
			return found(at, jobs...), nil
		}
		defer w.evaluate(t, "n1", groupWith("- {record: recorded, expr: m}\n"))()
		pass(t, 2*time.Minute)
		if samples := len(w.times(t, "recorded")); samples%(written+1) != 0 || samples == 0 {
			t.Errorf("%d samples were written, want a multiple of %d", samples, written+1)
		}
	})
}
