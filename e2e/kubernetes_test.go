//go:build kubernetes

package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"
)

const selfScrapeYAML = `
global: {scrape_interval: 1s}
{{- if .Scrape}}
scrape_configs: [{job_name: prometheus, static_configs: [{targets: ["{{.Own}}"]}]}]
{{- end}}
remote_write: [{url: "http://{{.Quorate}}/api/v1/write", queue_config: {batch_send_deadline: 1s}}]
`

// The short future bound lets a cut begin soon. Without a pause between pods, only the hook protects an update.
const lifeValues = `
minReadySeconds: 0
retention: 60d
zones: {required: true}
config: {buckets: {future_bound: 10s}}
`

const helmUpgrade = "helm upgrade quorate " + chartDir + " --reuse-values "

// helmRelease is the installed chart with its clients.
type helmRelease struct {
	*kubelet
	url  string // of the Service, with a token that reads
	load *load
}

// The steps are those of docs/kubernetes.md. A real Prometheus writes throughout, beside writers that
// know which of their samples were acknowledged.
func TestKubernetesLosesNoSampleInTheLifeOfARelease(t *testing.T) {
	next := buildNext(t)
	prometheusBinary, promtool := buildPrometheus(t)
	if !inParallelNetwork(t, "QUORATE_NEXT_BINARY="+next, "QUORATE_PROMETHEUS="+prometheusBinary, "QUORATE_PROMTOOL="+promtool) {
		return
	}
	k := startKubernetes(t)
	k.images["quorate:next"] = next
	notes := k.run(t, "helm install quorate "+chartDir+" -f "+k.file(t, "values.yaml", lifeValues))
	require.Contains(t, notes, "- url: http://quorate.default.svc:9240/api/v1/write")
	k.awaitRollout(t, "quorate", 3)

	// The tokens must stay valid through all steps.
	service, writer, reader := k.startService(t).Listener.Addr().String(), k.userOf(t, "prometheus"), k.userOf(t, "grafana")
	k.rejects(t, "curl -sS --noproxy '*' --fail "+service+"/api/v1/import/prometheus --data-binary 'stranger 1'", "error: 401")
	k.run(t, "curl -sS --noproxy '*' --fail http://"+writer+k.containers["quorate-0"].address+":9240/metrics")
	prometheus := newPrometheus(t, prometheusConfig{Quorate: writer + service, Template: selfScrapeYAML})
	r := helmRelease{k, "http://" + reader + service, newLiveLoad([]string{"http://" + writer + service + "/api/v1/write"}, 2, "anonymous").retrying()}
	r.load.only = "load"
	for _, w := range r.load.writers {
		w.patient = true
	}
	for _, step := range []func(*testing.T){r.scaleOut, r.upgrade, r.changeRetention, r.changeRule, r.growVolumes, r.replaceZone, r.scaleIn} {
		r.load.during(t, func() {
			step(t)
			r.awaitWrite(t)
		})
		found := r.load.check(t, r.url)
		found.report(t)
		acknowledged, _, _ := r.load.count()
		requests, rejected, unanswered := r.load.fates()
		t.Logf("%d samples acknowledged, %d lost; %d of %d requests failed", acknowledged, found.lost, rejected+unanswered, requests)
	}

	prometheus.stopScraping(t)
	waitUntilSent(t, prometheus)
	read := func(base string) seriesSamples {
		return readSamples(t, base, prompb.ReadRequest_SAMPLES, 0, time.Now().UnixMilli(), labels.MustNewMatcher(labels.MatchEqual, "job", "prometheus"))
	}
	want, samples := read(prometheus.url("")), 0
	for _, series := range want {
		samples += len(series)
	}
	require.NotZero(t, samples)
	for name, c := range k.containers {
		require.Empty(t, differentSamples(want, read("http://"+reader+c.address+":9240")), name)
	}
	t.Logf("each of %d pods returns all %d samples of Prometheus", len(k.containers), samples)
}

func (r helmRelease) awaitWrite(t *testing.T) {
	t.Helper()
	since := time.Now()
	r.await(t, "a write", func() error {
		if !r.load.ackedSince(since) {
			return errors.New("none is acknowledged")
		}
		return nil
	})
}

func (r helmRelease) scaleOut(t *testing.T) {
	r.run(t, "kubectl scale statefulset/quorate --replicas=6")
	r.awaitRollout(t, "quorate", 6)
	r.run(t, ctlIn("quorate-0", "policies alter default --shards=6"))
	r.run(t, ctlIn("quorate-0", "buckets cut"))
}

func (r helmRelease) upgrade(t *testing.T) {
	r.run(t, helmUpgrade+"--set image.tag=next")
	r.awaitRollout(t, "quorate", 6)
	requests, rejected, unanswered := r.load.fates()
	require.Less(t, rejected+unanswered, requests/20, "writes go on")
	r.rejects(t, helmUpgrade+"--set replicationFactor=1", "the cluster has 3")
	for _, command := range []string{
		helmUpgrade + "--set replicas=3",
		"kubectl scale statefulset/quorate --replicas=3",
		"helm template quorate " + chartDir + " -s templates/statefulset.yaml | kubectl apply -f -",
		"helm rollback quorate 1 $(helm rollback --help | grep -om1 -e --force-conflicts)", // Helm 3 lacks the flag
	} {
		r.rejects(t, command, "replicas is 3, but 6 pods hold data")
	}
	require.Equal(t, 12, r.starts, "each pod restarts once")
}

func (r helmRelease) changeRetention(t *testing.T) {
	// --reuse-values would take those of the failed rollback.
	r.run(t, "helm upgrade quorate "+chartDir+" -f ~/values.yaml --set image.tag=next,retention=1y")
	r.awaitRollout(t, "quorate", 6)
	r.awaitOutput(t, ctlIn("quorate-0", "policies list -o json | jq '.[0].retention'"), `"1y"`)
	require.Equal(t, 1, r.maxStopping, "updates stop one pod at a time")
}

func (r helmRelease) changeRule(t *testing.T) {
	starts := r.starts
	for _, value := range []string{"1", "2"} {
		file := r.file(t, "rules.yml", "groups:\n- {name: test, interval: 1s, rules: [{record: declared, expr: vector("+value+")}]}\n")
		r.run(t, helmUpgrade+`--set-file 'rules.files.test\.yml=`+file+"'")
		r.await(t, "the rule's result", every(time.Second, func() error {
			if a := ask(t, r.url, "/api/v1/query", params("query", "declared == "+value)); isEmpty(a) {
				return fmt.Errorf("the answer is %v", a)
			}
			return nil
		}))
	}
	r.awaitRollout(t, "quorate", 6)
	require.Equal(t, starts, r.starts, "rules restart no pod")
}

// growVolumes shows only that Kubernetes accepts the steps: there is no storage driver.
func (r helmRelease) growVolumes(t *testing.T) {
	r.rejects(t, helmUpgrade+"--set storage.size=200Gi", "edit its claim")
	patched := r.run(t, "kubectl patch $(kubectl get pvc -l app.kubernetes.io/name=quorate -o name) -p 'spec: {resources: {requests: {storage: 200Gi}}}'")
	require.Equal(t, 6, strings.Count(patched, "patched\n"))
}

// replaceZone loses the zone of the first pod with its disks, once the added pods hold samples.
func (r helmRelease) replaceZone(t *testing.T) {
	r.await(t, "the bucket of the cut to begin", every(2*time.Second, func() error {
		begun := time.Now().Add(-5 * time.Second).UTC().Format(time.RFC3339)
		if sets := r.setsInAllZones(t); !slices.ContainsFunc(sets, func(s clusterSet) bool { return s.on("quorate-5") && s.Start < begun }) {
			return fmt.Errorf("the sets are %v", sets)
		}
		return nil
	}))
	lost := r.loseZone(t, zoneOfMachine(r.containers["quorate-0"].machine))
	require.Len(t, lost, 2)
	r.awaitWrite(t)
	r.awaitOutput(t, "kubectl get pdb quorate -o 'jsonpath=[{.status.disruptionsAllowed}]'", "[0]")
	found := r.load.check(t, "http://"+r.userOf(t, "grafana")+r.containers["quorate-1"].address+":9240")
	found.report(t)

	for _, pod := range lost {
		r.run(t, "kubectl delete pvc/data-"+pod+" pod/"+pod+" --wait=false")
	}
	r.awaitRollout(t, "quorate", 6)
	r.setsInAllZones(t)
}

func (r helmRelease) scaleIn(t *testing.T) {
	r.rejects(t, scaleInScript+" default quorate 2", "the replication factor is 3")
	t.Log(r.run(t, scaleInScript+" default quorate 3"))
	r.run(t, scaleInScript+" default quorate 3 | tail -1 | sh") // again, and delete the volumes as it says
	r.run(t, helmUpgrade)
	r.awaitRollout(t, "quorate", 3)
	r.setsInAllZones(t)
	require.Len(t, strings.Fields(r.run(t, "kubectl get pvc -o name")), 3)
	r.rejects(t, "kubectl patch statefulset/quorate -p 'spec: {replicas: 2}'", "3 pods hold data")
}

// setsInAllZones returns the sets, and fails the test unless each has replicas in three zones.
func (r helmRelease) setsInAllZones(t *testing.T) (sets []clusterSet) {
	t.Helper()
	r.ctlList(t, "sets", &sets)
	require.NotEmpty(t, sets)
	for _, set := range sets {
		zones := map[string]bool{}
		for name, c := range r.containers {
			if set.on(name) {
				zones[zoneOfMachine(c.machine)] = true
			}
		}
		if set.State != "dropping" {
			require.Len(t, zones, 3, "%+v", set)
		}
	}
	return sets
}
