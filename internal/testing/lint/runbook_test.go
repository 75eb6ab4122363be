package lint_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v2"
)

// Each critical alert must be quoted. A warning may be.
func TestTheRunbookQuotesTheAlertsAsTheyAre(t *testing.T) {
	read := func(path string) []byte {
		text, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var alerts struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				For         time.Duration
				Labels      struct{ Severity string }
			}
		}
	}
	if err := yaml.Unmarshal(read("alerts/quorate.yml"), &alerts); err != nil || len(alerts.Groups) != 1 {
		t.Fatalf("alerts/quorate.yml has %d groups: %v", len(alerts.Groups), err)
	}
	runbook := string(read("docs/runbook.md"))
	for _, r := range alerts.Groups[0].Rules {
		_, section, _ := strings.Cut(runbook, "\n## "+r.Alert+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		want := fmt.Sprintf("The alert fires after %v minutes of:\n\n```promql\n%s\n```", r.For.Minutes(), strings.TrimSpace(r.Expr))
		if (r.Labels.Severity == "critical" || strings.Contains(section, "```promql")) && !strings.Contains(section, want) {
			t.Errorf("the section %s of docs/runbook.md must say:\n%s", r.Alert, want)
		}
	}
}
