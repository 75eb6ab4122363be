//go:build kubernetes

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The steps are those of "Close an open cluster" in docs/kubernetes.md. The writers fail the test at a 401.
func TestKubernetesClosesAnInstallationOfTheLastRelease(t *testing.T) {
	released := buildLastRelease(t)
	if !inParallelNetwork(t, "QUORATE_RELEASED_BINARY="+released) {
		return
	}
	source := t.TempDir()
	mustRun(t, "..", "sh", "-c", `git archive "$0" packaging/helm alerts dashboards | tar -x -C "$1"`, lastRelease, source)
	k := startKubernetes(t)
	k.images["quorate:released"] = released
	// Without a pause between pods, only the hook protects an update.
	k.run(t, "helm install quorate "+source+"/packaging/helm/quorate --set minReadySeconds=0,image.tag=released")
	k.awaitRollout(t, "quorate", 3)
	service := k.startService(t)
	r := helmRelease{k, service.URL, newLiveLoad([]string{service.URL + "/api/v1/write"}, 2, "anonymous").retrying()}
	for _, w := range r.load.writers {
		w.patient = true
	}
	k.fewestReady = 3
	const upgrade = "helm upgrade quorate " + chartDir + " --set minReadySeconds=0"
	const curl = "curl -sS --noproxy '*' "
	plaintext := func() string {
		return curl + "--http2-prior-knowledge http://" + k.containers["quorate-0"].address + ":9241"
	}

	var notes string
	r.load.during(t, func() {
		r.awaitWrite(t)
		k.rejects(t, upgrade, "requires no tokens yet")
		k.rejects(t, helmUpgrade, "requires no tokens yet")
		k.rejects(t, upgrade+",config.access.required=false", "the nodes speak plaintext")
		notes = k.run(t, upgrade+",config.access.required=false,config.peer.allow_plaintext=true")
		k.rejects(t, upgrade+",config.access.required=true", "no certificate yet")
		k.awaitRollout(t, "quorate", 3)
		r.awaitWrite(t)
		k.run(t, plaintext())
	})

	printToken := regexp.MustCompile(`echo .*`).FindString(notes)
	r.url = "http://any:" + strings.TrimSpace(k.run(t, printToken)) + "@" + service.Listener.Addr().String()
	for _, w := range r.load.writers {
		w.urls = []string{"http://" + k.userOf(t, "prometheus") + service.Listener.Addr().String() + "/api/v1/write"}
	}
	r.load.during(t, func() {
		k.run(t, upgrade+",config.access.required=true,config.peer.allow_plaintext=false")
		k.awaitRollout(t, "quorate", 3)
		r.awaitWrite(t)
	})

	found := r.load.check(t, r.url)
	found.report(t)
	acknowledged, _, _ := r.load.count()
	requests, rejected, unanswered := r.load.fates()
	t.Logf("%d samples acknowledged, %d lost; %d of %d requests failed", acknowledged, found.lost, rejected+unanswered, requests)
	require.Less(t, rejected+unanswered, requests/20, "writes go on")
	require.Equal(t, 2, k.fewestReady, "a majority is always ready")
	require.Equal(t, 9, k.starts, "each pod restarts twice")
	k.rejects(t, curl+"--fail "+service.URL+"/api/v1/labels", "error: 401")
	k.rejects(t, plaintext(), "curl: (")
	k.run(t, upgrade+" --dry-run=server") // the two values are no longer needed
}
