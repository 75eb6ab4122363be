package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/dashboards"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// Every metric that a dashboard asks for is there on a cluster with an archive that was used a little.
func TestDashboardsAskForWhatAClusterExposes(t *testing.T) {
	names, err := dashboards.Metrics()
	if err != nil {
		t.Fatal(err)
	}
	c, now := startCluster(t, 3, killSettings+fmt.Sprintf("archive: {url: %q}\n", "file://"+t.TempDir())), time.Now()
	for _, s := range c.nodes {
		if status, text := (request{body: write1(t, sample1(now, "__name__", "used"))}).post(t, s); status/100 != 2 {
			t.Fatalf("status %d: %s", status, text)
		}
		if !s.has(t, "used", now) {
			t.Fatal("what was written is not there")
		}
	}
	testwait.Until(t, "metrics of the first flush", every(100*time.Millisecond, func() error {
		exposed := map[string]bool{"quorate_certificate_expiry_timestamp_seconds": true} // only with TLS
		for _, s := range c.nodes {
			_, body := get(t, s.url("/metrics"), "", nil)
			for line := range strings.Lines(string(body)) {
				if end := strings.IndexAny(line, "{ "); end > 0 && line[0] != '#' {
					exposed[line[:end]] = true
				}
			}
		}
		missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return exposed[name] })
		if len(missing) > 0 {
			return fmt.Errorf("dashboards ask for %q, which no /metrics has", missing)
		}
		return nil
	}))
}

// Prometheus' own tool loads the alerts. Each of them fires in its test, and none does
// during a rolling restart.
func TestAlertsFireWhenTheyShould(t *testing.T) {
	t.Parallel()
	_, promtool := buildPrometheus(t)
	tests, err := filepath.Glob("../alerts/*_test.yml")
	if err != nil || len(tests) == 0 {
		t.Fatalf("no tests of alerts, %v", err)
	}
	for _, args := range [][]string{{"check", "rules", "--lint=all", "--lint-fatal", "../alerts/quorate.yml"}, append([]string{"test", "rules"}, tests...)} {
		if out, err := exec.CommandContext(t.Context(), promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}
