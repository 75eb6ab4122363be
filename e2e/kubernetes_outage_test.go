//go:build kubernetes

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The wrong setting is in the pod, so no restart of its container would cure it.
const wrongSetting = `--set-json 'config={"log":{"level":"${LEVEL}"}}' --set-json 'env=[{"name":"LEVEL","value":"loud"}]'`

func TestKubernetesLeavesAnOutageOfAllPodsAsNotesAndRunbookSay(t *testing.T) {
	if !inParallelNetwork(t) {
		return
	}
	k := startKubernetes(t)
	k.outage = true
	curl := "curl -sS --noproxy '*' --fail" + withAdminToken + k.startService(t).URL
	const upgrade = "helm upgrade --install quorate " + chartDir + " --reset-values --set minReadySeconds=0 "
	// correct returns Helm's notes once the update is stuck: its first pod runs, and finds no majority.
	correct := func() string {
		notes := k.run(t, upgrade)
		k.awaitOutput(t, "curl -s --noproxy '*' -w '[%{http_code}]' $(kubectl get pod quorate-2 -o 'jsonpath={.status.podIP}'):9240/-/ready", "[503]")
		k.rejects(t, "kubectl rollout status statefulset/quorate --timeout=10s", "timed out")
		require.Equal(t, "1 0", k.run(t, "kubectl get statefulset/quorate -o 'jsonpath={.status.updatedReplicas} {.status.availableReplicas}'"))
		return notes
	}

	k.run(t, upgrade+"--set image.tag=missing")
	k.awaitOutput(t, "kubectl get pods -l app.kubernetes.io/name=quorate -o name | wc -l", "3")
	check, wayOut, _ := strings.Cut(correct(), "If no pod is ready")
	t.Log(k.run(t, kubectlLines(t, wayOut)))
	k.awaitRollout(t, "quorate", 3)
	t.Log(k.run(t, kubectlLines(t, check)))
	k.awaitOutput(t, curl+"/api/v1/import/prometheus --data-binary 'before 7' && echo written", "written")

	// The update stops at its first pod, but then the others restart too.
	k.run(t, upgrade+wrongSetting)
	k.run(t, "kubectl delete pods --all --now --wait=false") // kubectl may wait for a new pod with an old one's name
	const countNew = `jq -c '[.items | map(select(.metadata.deletionTimestamp == null)) | length]'`
	k.awaitOutput(t, "kubectl get pods --field-selector=status.phase=Running -o json | "+countNew, "[3]")
	correct()
	runbook, err := os.ReadFile("../docs/runbook.md")
	require.NoError(t, err)
	t.Log(k.run(t, kubectlLines(t, regexp.MustCompile(`(?s)## QuorateDown\n.*?\n## `).FindString(string(runbook)))))
	k.outage = false
	k.awaitRollout(t, "quorate", 3)
	k.awaitOutput(t, curl+"/api/v1/query -d 'query=last_over_time(before[1h])'", `,"7"]`)
	t.Log(k.run(t, ctlIn("quorate-0", "nodes list")))
}

// kubectlLines returns the commands of a text as a script.
func kubectlLines(t *testing.T, text string) string {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^ *kubectl .*`).FindAllString(text, -1)
	require.NotEmpty(t, lines, text)
	return strings.Join(lines, "\n")
}
