package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const vmalertRules = `
groups:
- name: rooms
  interval: 1s
  rules:
  - {record: "room:kelvin", expr: room_celsius + 273}
  - {alert: Warm, expr: room_celsius > 0, for: 2s, labels: {severity: page}}
`

// A vmalert that is told no more than where its rules and servers are stores its results here.
// After a restart it knows since when an alert is active.
func TestAVmalertWithDefaultSettings(t *testing.T) {
	t.Parallel()
	s, receiver, dir := startServer(t, ""), newPager(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "rules.yml"), []byte(vmalertRules), 0o600); err != nil {
		t.Fatal(err)
	}
	// vmalert asks for the samples of half a minute ago.
	body := write1(t, sample1(time.Now().Add(-time.Minute), "__name__", "room_celsius", "room", "2.01"))
	if status, text := (request{body: body, tenants: []string{quorate.AnonymousTenant}}).post(t, s); status/100 != 2 {
		t.Fatalf("status %d: %s", status, text)
	}
	binary, address := buildVmalert(t), testport.FreeAddress(t)
	start := func() *process {
		return startProcess(t, "vmalert", dir, binary, "-rule=rules.yml", "-datasource.url="+s.url(""), "-remoteWrite.url="+s.url(""),
			"-remoteRead.url="+s.url(""), "-notifier.url="+receiver.URL, "-httpListenAddr="+address)
	}

	vmalert := start()
	testwait.For(t, "a notification", func() bool { return len(receiver.of("Warm")) > 0 })
	before := activeAlert(t, address, false)
	testwait.Until(t, "the results of the rules", every(100*time.Millisecond, func() error {
		_, errRecorded := number(t, s.url(""), `last_over_time({"room:kelvin",room="2.01"}[1m]) == 274`, time.Now())
		_, errState := number(t, s.url(""), `last_over_time(ALERTS_FOR_STATE{alertname="Warm",alertgroup="rooms"}[1m])`, time.Now())
		return errors.Join(errRecorded, errState)
	}))
	vmalert.kill(t)
	start()
	if after := activeAlert(t, address, true); after != before {
		t.Errorf("the alert is active since %s, and before the restart of vmalert since %s", after, before)
	}
}

// activeAlert waits until vmalert has an alert, or one that it has restored. It returns since
// when the alert is active.
func activeAlert(t *testing.T, address string, restored bool) (since string) {
	t.Helper()
	testwait.Until(t, "an alert of vmalert", every(100*time.Millisecond, func() error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/api/v1/alerts", http.NoBody)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var answer struct {
			Data struct {
				Alerts []struct {
					ActiveAt string
					Restored bool
				}
			}
		}
		if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
			return err
		}
		if a := answer.Data.Alerts; len(a) != 1 || a[0].Restored != restored {
			return fmt.Errorf("the alerts are %+v", a)
		}
		since = answer.Data.Alerts[0].ActiveAt
		return nil
	}))
	return since
}
