package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// alertmanager is a real Alertmanager without gossip. It keeps alerts only in memory.
type alertmanager struct {
	*process
	address string
}

func startAlertmanager(t *testing.T, address string) *alertmanager {
	t.Helper()
	return startAlertmanagerWith(t, address, "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
}

func startAlertmanagerWith(t *testing.T, address, config string) *alertmanager {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "am.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startProcess(t, "alertmanager", dir, cmp.Or(os.Getenv("QUORATE_ALERTMANAGER"), "prometheus-alertmanager"),
		"--config.file=am.yml", "--storage.path=data", "--cluster.listen-address=", "--web.listen-address="+address)
	p.waitReady(t, "http://"+address+"/-/ready")
	return &alertmanager{p, address}
}

type firingAlert struct {
	Labels              map[string]string
	StartsAt, UpdatedAt time.Time
}

// firing returns the alerts that have not ended, by the value of a label.
func (a *alertmanager) firing(t *testing.T, label string) map[string]firingAlert {
	t.Helper()
	var list []firingAlert
	if status, body := get(t, "http://"+a.address+"/api/v2/alerts", "", nil); status != http.StatusOK || json.Unmarshal(body, &list) != nil {
		t.Fatalf("the Alertmanager answers %d %s", status, body)
	}
	alerts := make(map[string]firingAlert)
	for _, alert := range list {
		alerts[alert.Labels[label]] = alert
	}
	return alerts
}

// statusSays returns a check of the exit code and the output of ctl status.
func (s *server) statusSays(t *testing.T, code int, text string) func() error {
	t.Helper()
	return func() error {
		if got := runTool(t, s.dir, s.binary, "ctl", "status", "--url=http://"+s.admin); got.code != code || !strings.Contains(got.stdout, text) {
			return fmt.Errorf("ctl status: %+v", got)
		}
		return nil
	}
}

// awaitDocumented waits for something that docs/rules.md promises within a delay. Only the long
// form, which has a quiet machine, holds it to that delay.
func awaitDocumented(t *testing.T, what string, since time.Time, delay time.Duration, check func() error) {
	t.Helper()
	for err := check(); err != nil; err = check() {
		if time.Since(since) > delay+inForm(testwait.Deadline, 5*time.Second) {
			t.Fatalf("%s: not within %v: %v", what, delay, err)
		}
		let(t, time.Second)
	}
	t.Logf("%s: after %v (documented: %v)", what, time.Since(since).Round(time.Second), delay)
}

// The node that evaluates is killed, then the only Alertmanager, then the next node too. The long
// form has the default interval and offset.
func TestAlertsArriveOrTheStatusSaysSo(t *testing.T) {
	t.Parallel()
	const move, resend, allRight = 15 * time.Second, time.Minute, "Everything is all right."
	interval, offset := inForm(time.Second, time.Minute), inForm(0, time.Minute)
	am := startAlertmanager(t, testport.FreeAddress(t))
	c := startCluster(t, 3, fmt.Sprintf("log: {level: warn}\nalerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}\n", am.address))
	postRetrying(t, c.nodes[0].url("/config/v1/rules/pumps.yml"), inForm("interval: 1s\nquery_offset: 0s\n", "")+
		"name: pumps\nrules: [{alert: PumpStopped, expr: 'last_over_time(stopped[1h]) == 1'}]")
	write := func(sample string) time.Time {
		postRetrying(t, c.nodes[0].url("/api/v1/import/prometheus"), sample+"\n")
		return time.Now()
	}
	has := func(want int) func() error {
		return func() error {
			if got := am.firing(t, "pump"); len(got) != want {
				return fmt.Errorf("the Alertmanager has %v, want %d alerts", got, want)
			}
			return nil
		}
	}
	awaitDocumented(t, "a new alert arrives", write(`stopped{pump="a"} 1`), offset+interval, has(1))
	began := am.firing(t, "pump")["a"].StartsAt
	testwait.For(t, "the alert's state to be stored", func() bool { return len(query(t, c.nodes[0].url(""), "ALERTS_FOR_STATE", time.Now())) > 0 })

	node := c.evaluator(t, 0)
	node.kill(t)
	killed := time.Now()
	awaitDocumented(t, "the status names the killed node", killed, move, c.other(node).statusSays(t, 0, node.name()))
	awaitDocumented(t, "the next node sends the alert", killed, move+interval, func() error {
		alert, fires := am.firing(t, "pump")["a"]
		if !fires {
			t.Fatal("the alert has ended with its node")
		}
		if alert.UpdatedAt.Before(killed) {
			return fmt.Errorf("it was last sent at %v", alert.UpdatedAt)
		}
		return nil
	})
	node.start(t)
	c.awaitReady(t)
	c.awaitProblem(t, node, "")

	am.kill(t)
	broken := "BROKEN: Alerts have not reached the Alertmanager http://" + am.address + "/api/v2/alerts"
	awaitDocumented(t, "the status names the killed Alertmanager", write(`stopped{pump="b"} 1`), offset+interval, node.statusSays(t, 1, broken))

	node = c.evaluator(t, 0)
	node.kill(t)
	killed = time.Now()
	testwait.For(t, "the group to move", func() bool { return c.evaluated(t, node) == 1 })
	awaitDocumented(t, "the next node reports the Alertmanager", killed, move+interval, c.other(node).statusSays(t, 1, broken))
	node.start(t)
	c.awaitReady(t)

	am = startAlertmanager(t, am.address)
	awaitDocumented(t, "the restarted Alertmanager has all alerts", time.Now(), resend+interval, has(2))
	awaitDocumented(t, "the status is all right", time.Now(), 2*time.Second, node.statusSays(t, 0, allRight))
	if now := am.firing(t, "pump")["a"].StartsAt; !now.Equal(began) {
		t.Errorf("the alert began at %v, and after two moves at %v", began, now)
	}
	awaitDocumented(t, "an alert is resolved", write(`stopped{pump="a"} 0`), offset+interval, has(1))
}

func TestAnAlertmanagerIsFoundByDNS(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	am := startAlertmanager(t, "127.0.0.2:9093")
	startResolver(t, [4]byte{127, 0, 0, 2})
	s := startServer(t, `
multi_tenancy: {enabled: true}
ruler: {tenant_label: tenant}
alerting:
  alertmanagers:
  - dns_sd_configs: [{names: [alertmanager.test], type: A, port: 9093}]
`)
	if status, text := s.within(t, testwait.Deadline, http.MethodPost, "/config/v1/rules/watched.yml", []byte(failingRules)); status/100 != 2 {
		t.Fatalf("the rules are answered %d %s", status, text)
	}
	testwait.For(t, "an alert of the tenant", func() bool { return am.firing(t, "tenant")["pear"].Labels != nil })
	if _, text := s.within(t, testwait.Deadline, http.MethodGet, "/api/v1/alertmanagers", nil); !strings.Contains(text, am.address) {
		t.Errorf("the Alertmanagers are %s", text)
	}
}

// startResolver answers all DNS questions with one address. It needs inOwnNetwork, which also gives
// the process its own mounts.
func startResolver(t *testing.T, address [4]byte) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "resolv.conf"), []byte("nameserver 127.0.0.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	build(t, dir, "mount", "--no-mtab", "--bind", "resolv.conf", "/etc/resolv.conf")
	conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:53")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for packet := make([]byte, 4096); ; {
			var m dnsmessage.Message
			n, from, err := conn.ReadFrom(packet)
			if err != nil || m.Unpack(packet[:n]) != nil {
				return
			}
			m.Response, m.Answers = true, []dnsmessage.Resource{{
				Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}, Body: &dnsmessage.AResource{A: address},
			}}
			if answer, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from) // without an answer, the test fails
			}
		}
	})
}
