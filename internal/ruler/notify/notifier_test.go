package notify

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/common/model"
	_ "github.com/prometheus/prometheus/discovery/file"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/notifier"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v2"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const secret = "hunter2"

// alertmanager notes the alerts that it accepts.
type alertmanager struct {
	*httptest.Server
	mu     sync.Mutex
	status int
	got    []string // the header Authorization, and the labels
}

func newAlertmanager(t *testing.T, serve func(http.Handler) *httptest.Server, status int) *alertmanager {
	t.Helper()
	a := &alertmanager{status: status}
	a.Server = serve(a)
	t.Cleanup(a.Close)
	return a
}

func (a *alertmanager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var alerts []notifier.Alert
	if json.NewDecoder(r.Body).Decode(&alerts) != nil {
		return // 200 for the login page
	}
	if a.status != http.StatusOK {
		w.Header().Set("Location", "/login?key="+secret)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(a.status)
		fmt.Fprint(w, r.Header)
		return
	}
	for _, alert := range alerts {
		a.got = append(a.got, r.Header.Get("Authorization")+alert.Labels.String())
	}
}

func (a *alertmanager) answer(status int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status = status
}

func (a *alertmanager) await(t *testing.T, want ...string) {
	t.Helper()
	testwait.Until(t, fmt.Sprint(want), func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		if !slices.Equal(slices.Sorted(slices.Values(a.got)), want) {
			return fmt.Errorf("got %v", a.got)
		}
		return nil
	})
}

// secretLog fails the test if a line has the secret.
type secretLog struct{ t *testing.T }

func (l secretLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), secret) {
		l.t.Errorf("logged %s", line)
	}
	return len(line), nil
}

func create(t *testing.T, c Config, alerting string) (*Notifier, error) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(alerting), &c.Alerting); err != nil {
		t.Fatal(err)
	}
	if err := c.Alerting.Validate(model.UTF8Validation); err != nil {
		t.Fatal(err)
	}
	return New(c, slog.New(slog.NewTextHandler(secretLog{t}, &slog.HandlerOptions{Level: slog.LevelDebug})), nil)
}

func start(t *testing.T, c Config, alerting string, args ...any) *Notifier {
	t.Helper()
	n, err := create(t, c, fmt.Sprintf(alerting, args...))
	if err != nil {
		t.Fatal(err)
	}
	n.Start(t.Context())
	t.Cleanup(n.Close)
	return n
}

func firing(name string, more ...string) []*notifier.Alert {
	return []*notifier.Alert{{Labels: labels.FromStrings(append(more, "alertname", name)...), EndsAt: time.Now().Add(time.Hour)}}
}

// awaitUndelivered waits until the sum over all Alertmanagers is as wanted, with a part of a reason.
func awaitUndelivered(t *testing.T, n *Notifier, want Undelivered) {
	t.Helper()
	testwait.Until(t, fmt.Sprintf("%+v", want), func() error {
		var got Undelivered
		status := n.Status()
		for _, u := range status.Undelivered {
			got = Undelivered{Alerts: got.Alerts + u.Alerts, Why: got.Why + u.Why, Down: got.Down || u.Down}
		}
		if got.Alerts != want.Alerts || got.Down != want.Down || !strings.Contains(got.Why, want.Why) || strings.Contains(fmt.Sprint(status), secret) {
			return fmt.Errorf("the status is %+v", status)
		}
		return nil
	})
}

func TestAlertsArriveWithTLSAuthorizationAndFinalLabels(t *testing.T) {
	a := newAlertmanager(t, httptest.NewTLSServer, http.StatusOK)
	n := start(t, Config{TenantLabel: "tenant", ExternalLabels: labels.FromStrings("replica", "1", "site", "eu")}, `
alert_relabel_configs:
- {action: labeldrop, regex: replica}
- {action: drop, source_labels: [tenant, alertname], regex: dairy;Noise}
alertmanagers:
- scheme: https
  tls_config: {ca: %q}
  authorization: {credentials: hunter2}
  static_configs: [{targets: [%q, "127.0.0.1:0"]}]
  relabel_configs: [{action: drop, source_labels: [__address__], regex: ".*:0"}]
`, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw}), a.Listener.Addr())
	n.Send(1, "bakery", firing("A"))
	n.Send(2, "dairy", append(firing("Noise"), firing("A", "tenant", "bakery", "site", "us")...))
	a.await(t, `Bearer hunter2{alertname="A", original_tenant="bakery", site="us", tenant="dairy"}`, `Bearer hunter2{alertname="A", site="eu", tenant="bakery"}`)
	if len(n.Alertmanagers()) != 1 || len(n.DroppedAlertmanagers()) != 1 {
		t.Errorf("active are %v, and dropped %v", n.Alertmanagers(), n.DroppedAlertmanagers())
	}
}

func TestAnAlertIsUndeliveredUntilItArrives(t *testing.T) {
	for status, want := range map[int]Undelivered{
		http.StatusUnauthorized:      {Alerts: 1, Why: "401 Unauthorized", Down: true},
		http.StatusFound:             {Alerts: 1, Why: "redirect that drops", Down: true},
		http.StatusTemporaryRedirect: {Alerts: 1, Why: "10 redirects", Down: true},
		http.StatusBadRequest:        {Alerts: 1, Why: "invalid"},
	} {
		a := newAlertmanager(t, httptest.NewServer, status)
		n := start(t, Config{}, `alertmanagers: [{authorization: {credentials: hunter2}, static_configs: [{targets: [%q]}]}]`, a.Listener.Addr())
		n.Send(1, quorate.AnonymousTenant, firing("A"))
		awaitUndelivered(t, n, want)
		a.answer(http.StatusOK)
		n.Send(1, quorate.AnonymousTenant, firing("Other"))
		awaitUndelivered(t, n, Undelivered{Alerts: 1})
		n.Send(1, quorate.AnonymousTenant, firing("A"))
		awaitUndelivered(t, n, Undelivered{})
	}
}

func TestAlertingIsDownWhenTheLastAlertmanagerIs(t *testing.T) {
	a, b := newAlertmanager(t, httptest.NewServer, http.StatusOK), newAlertmanager(t, httptest.NewServer, http.StatusBadGateway)
	n := start(t, Config{}, `alertmanagers: [{static_configs: [{targets: [%q, %q]}]}]`, a.Listener.Addr(), b.Listener.Addr())
	n.Send(1, quorate.AnonymousTenant, firing("A"))
	a.await(t, `{alertname="A"}`)
	awaitUndelivered(t, n, Undelivered{Alerts: 1, Why: "502"})
	a.answer(http.StatusBadGateway)
	n.Send(1, quorate.AnonymousTenant, append(firing("A"), firing("B")...)) // B shows that both requests have ended
	awaitUndelivered(t, n, Undelivered{Alerts: 4, Down: true})
	n.Keep(nil)
	awaitUndelivered(t, n, Undelivered{})
}

func TestFiringAlertsWithoutAnAlertmanagerAreUndelivered(t *testing.T) {
	for alerting, want := range map[string]Undelivered{
		``: {Alerts: 1, Why: "no Alertmanager is configured"},
		`alert_relabel_configs: [{action: drop}]`:                                    {},
		`alertmanagers: [{}]`:                                                        {Alerts: 1, Why: "entry 1 of alerting.alertmanagers finds no", Down: true},
		`alertmanagers: [{static_configs: [{targets: ["127.0.0.1:port"]}]}]`:         {Alerts: 1, Why: "host:port", Down: true},
		`alertmanagers: [{static_configs: [{targets: ["me:hunter2@127.0.0.1:0"]}]}]`: {Alerts: 1, Why: "host:port", Down: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := start(t, Config{}, "%s", alerting)
			n.Send(1, quorate.AnonymousTenant, append(firing("OfADeletedRule"), firing("Ends")...))
			ended := firing("Ends")
			ended[0].EndsAt = time.Now()
			n.Send(1, quorate.AnonymousTenant, ended)
			for _, then := range []Undelivered{want, {}} { // the alert is valid for an hour
				if err := waiting.For(t.Context(), 40*time.Minute); err != nil {
					t.Fatal(err)
				}
				awaitUndelivered(t, n, then)
			}
		})
	}
}

func TestAFullQueueIsReported(t *testing.T) {
	a := newAlertmanager(t, httptest.NewServer, http.StatusOK)
	n := start(t, Config{}, `alertmanagers: [{static_configs: [{targets: [%q]}]}]`, a.Listener.Addr())
	var storm []*notifier.Alert
	for i := range queuedAlerts + 1 {
		storm = append(storm, firing(strconv.Itoa(i))...)
	}
	n.Send(1, quorate.AnonymousTenant, storm)
	awaitUndelivered(t, n, Undelivered{Alerts: len(storm), Why: "the oldest are dropped"})
}

func TestATenantsQueueIsBoundedByBytes(t *testing.T) {
	a := newAlertmanager(t, httptest.NewServer, http.StatusOK)
	n := start(t, Config{QueueBytes: 1 << 20}, `alertmanagers: [{static_configs: [{targets: [%q]}]}]`, a.Listener.Addr())
	resume := sync.OnceFunc(a.mu.Unlock)
	a.mu.Lock()
	defer resume()
	const alerts = 500
	for i := range alerts {
		n.Send(1, "storm", firing(strconv.Itoa(i)+strings.Repeat("x", 10<<10)))
	}
	n.Send(2, "calm", firing("A"))
	dropped := n.Status().Undelivered[unqueued]
	require.Equal(t, []quorate.TenantID{1}, dropped.Tenants)
	require.Equal(t, errTooLarge.Error(), dropped.Why)
	require.GreaterOrEqual(t, dropped.Alerts, alerts-2*(1<<20)/(10<<10)-2, "a request and the queue have at most the limit each")

	resume()
	testwait.For(t, "the queue to take alerts again", func() bool {
		n.Send(1, "storm", firing(strconv.Itoa(alerts-1)+strings.Repeat("x", 10<<10)))
		return n.Status().Undelivered[unqueued].Alerts < dropped.Alerts
	})
}

func TestAlertsFollowTheDiscovery(t *testing.T) {
	old, next := newAlertmanager(t, httptest.NewServer, http.StatusBadGateway), newAlertmanager(t, httptest.NewServer, http.StatusOK)
	file := filepath.Join(t.TempDir(), "targets.json")
	list := func(a *alertmanager) {
		if err := os.WriteFile(file, fmt.Appendf(nil, `[{"targets": [%q]}]`, a.Listener.Addr()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	list(old)
	n := start(t, Config{}, `alertmanagers: [{file_sd_configs: [{files: [%q], refresh_interval: 1s}]}]`, file)
	testwait.Until(t, "the first discovery", func() error { // on a busy machine, Start does not wait for it
		if lack := n.targets.Load().lack; lack != "" {
			return errors.New(lack)
		}
		return nil
	})
	n.Send(1, quorate.AnonymousTenant, firing("A"))
	awaitUndelivered(t, n, Undelivered{Alerts: 1, Why: "502", Down: true})
	list(next)
	awaitUndelivered(t, n, Undelivered{Alerts: 1})
	n.Send(1, quorate.AnonymousTenant, firing("A"))
	next.await(t, `{alertname="A"}`)
	awaitUndelivered(t, n, Undelivered{})
}

func TestAnUnusableClientFailsTheStart(t *testing.T) {
	_, err := create(t, Config{}, "alertmanagers: [{tls_config: {ca_file: missing.pem}}]")
	require.ErrorContains(t, err, "missing.pem")
}

func TestAlertingIsDownWhileATenantHasNoClient(t *testing.T) {
	a, file := newAlertmanager(t, httptest.NewTLSServer, http.StatusOK), filepath.Join(t.TempDir(), "ca.pem")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw})
	require.NoError(t, os.WriteFile(file, ca, 0o600))
	n := start(t, Config{}, `alertmanagers: [{scheme: https, tls_config: {ca_file: %q}, static_configs: [{targets: [%q]}]}]`, file, a.Listener.Addr())
	require.NoError(t, os.Remove(file))
	n.Send(1, quorate.AnonymousTenant, append(firing("A"), firing("B")...))
	require.True(t, n.Status().Undelivered[unqueued].Down)
	require.NoError(t, os.WriteFile(file, ca, 0o600))
	n.Send(1, quorate.AnonymousTenant, firing("A"))
	a.await(t, `{alertname="A"}`)
	awaitUndelivered(t, n, Undelivered{Alerts: 1, Why: "ca.pem"})
}
