//go:build kubernetes

package e2e

import (
	"fmt"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKubernetesUpgradesTheReleasedManifests(t *testing.T) {
	if !inParallelNetwork(t) {
		return
	}
	k := startKubernetes(t)
	k.images["quorate:latest"] = buildQuorate(t)
	k.run(t, "kubectl apply -k testdata/kubernetes-044eced")
	k.awaitRollout(t, "quorate", 3)
	curl := "curl -sS --noproxy '*' --fail " + k.startService(t).URL
	k.awaitOutput(t, curl+"/api/v1/import/prometheus --data-binary 'before 7' && echo written", "written")
	const apply = "kubectl apply -k ~/kubernetes"
	k.run(t, `cp -r ../packaging/kubernetes ~/ && sed -i 's/minReadySeconds: .*/minReadySeconds: 0/' ~/kubernetes/cluster.yaml`) // only to save time

	// Without the steps of the manual, the update stops at its first pod, and no sender gets a 401.
	k.run(t, apply)
	k.awaitOutput(t, "kubectl get statefulset/quorate -o 'jsonpath=[{.status.updatedReplicas}]'", "[1]")
	k.awaitOutput(t, "curl -s --noproxy '*' -w '[%{http_code}]' $(kubectl get pod quorate-2 -o 'jsonpath={.status.podIP}'):9240/-/ready", "[503]")
	k.rejects(t, "kubectl rollout status statefulset/quorate --timeout=20s", "timed out")
	require.Len(t, *k.endpoints.Load(), 2)
	k.run(t, curl+"/api/v1/import/prometheus --data-binary 'meanwhile 1'")

	k.outage = true
	k.run(t, `sed -i 's/required: true/required: false/; s/allow_insecure: false/allow_insecure: true/; s/^peer:/&\n  allow_plaintext: true/' ~/kubernetes/quorate.yml`)
	k.run(t, apply+" && kubectl delete pod quorate-2 --grace-period=10 --wait=false")
	k.awaitRollout(t, "quorate", 3)
	k.outage = false
	k.run(t, "cp ../packaging/kubernetes/quorate.yml ~/kubernetes/ && "+apply)
	k.awaitRollout(t, "quorate", 3)
	k.rejects(t, curl+"/api/v1/labels", "error: 401")
	k.awaitOutput(t, ctlIn("quorate-0", "nodes list -o json | jq -c 'map(.zone) | sort'"), `["zone-0","zone-1","zone-2"]`)

	k.run(t, "kubectl scale statefulset/quorate --replicas=6")
	k.rejects(t, apply, "replicas is 3, but 6 pods hold data")
	k.run(t, "sed -i 's/count: 3/count: 6/' ~/kubernetes/kustomization.yaml && "+apply)
	k.awaitRollout(t, "quorate", 6)
	require.Equal(t, 1, k.maxStopping)
	k.awaitOutput(t, curl+"/api/v1/query -d 'query=last_over_time(before[1h])'"+withAdminToken, `,"7"]`)
	k.run(t, "kubectl scale statefulset/quorate --replicas=0 --dry-run=server")
}

// The steps are those of docs/install.md.
func TestKubernetesManifestsTakeNewKeysOfTheArchiveAtARestart(t *testing.T) {
	if !inParallelNetwork(t) {
		return
	}
	k := startKubernetes(t)
	k.run(t, "cp -r ../packaging/kubernetes ~/ && kubectl apply -k ~/kubernetes")
	k.awaitRollout(t, "quorate", 3)
	store := k.exposeToPods(t, startMinio(t))
	createSecret := func(password string) {
		k.run(t, "cd "+filepath.Dir(bucketOptions(t, store, password))+" && kubectl create secret generic quorate-archive --from-file=bucket.yml")
	}
	createSecret("an-outdated-password")
	k.run(t, `cd ~/kubernetes
sed -i '/^# patches:/,$s/^# //' kustomization.yaml
sed -i '/^# archive:/,$s/^# //; s|s3://.*|`+bucketURL+`|' quorate.yml
kubectl apply -k .`)
	k.run(t, "kubectl patch statefulset/quorate -p 'spec: {minReadySeconds: 0}'") // only to save time
	k.run(t, "kubectl rollout status statefulset/quorate")
	k.awaitOutput(t, ctlIn("quorate-0", "archive status"), "does not accept access_key and secret_key")

	k.run(t, "kubectl delete secret quorate-archive")
	createSecret(minioPassword)
	k.run(t, "kubectl rollout restart statefulset/quorate")
	k.awaitRollout(t, "quorate", 3)
	k.run(t, ctlIn("quorate-0", "backups create test"))
	require.Equal(t, 1, k.maxStopping)
}

func TestKubernetesInstallsSixPodsAtOnce(t *testing.T) {
	if !inParallelNetwork(t) {
		return
	}
	k := startKubernetes(t)
	k.run(t, "helm install quorate "+chartDir+" --set replicas=6")
	k.awaitRollout(t, "quorate", 6)
	require.EqualValues(t, "IfNotPresent", k.containers["quorate-0"].spec().ImagePullPolicy, "a loaded image needs no registry")
}

// Argo CD renders the chart without the cluster, and applies the result.
func TestKubernetesKeepsItsSecretsUnderHelmTemplate(t *testing.T) {
	if !inParallelNetwork(t) {
		return
	}
	k := startKubernetes(t)
	k.images["quorate:other"] = buildQuorate(t)
	sync := func(values string) (secrets string) {
		k.run(t, "helm template quorate "+chartDir+" --set replicationFactor=1"+values+" | kubectl apply -f -")
		k.run(t, "kubectl wait --for=condition=complete --timeout=5m jobs --all")
		k.awaitRollout(t, "quorate", 1)
		return k.run(t, "kubectl get secrets quorate-tokens quorate-peer-tls -o json | jq '.items[].data' | sha256sum")
	}
	first := sync("")
	require.Equal(t, first, sync(""))
	require.Equal(t, 1, k.starts, "a sync without changes restarts no pod")
	require.Equal(t, first, sync(",image.tag=other"))
	k.rejects(t, "kubectl get secret quorate-tokens --as=system:serviceaccount:default:quorate-secrets", "Forbidden")
}

func TestKubernetesManifestsLeaveTheUserToOpenShift(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("../packaging/kubernetes")))
	objects := mustRun(t, dir, "sh", "-c", "echo 'patches: [{path: openshift.yaml}]' >>kustomization.yaml && kubectl kustomize")
	require.Regexp(t, "runAsNonRoot: true", objects)
	require.NotRegexp(t, "(runAsUser|runAsGroup|fsGroup):", objects)
}

// customKindYAML adds a kind to the API server, without its schema.
const customKindYAML = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]ss.%[3]s}
spec:
  group: %[3]s
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]ss}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// createSources creates what testdata/all-values.yaml refers to, except the keys of the archive.
const createSources = `cd
openssl req -x509 -newkey ed25519 -noenc -days 365 -subj /CN=ca -keyout ca.key -out ca.crt
openssl req -x509 -newkey ed25519 -noenc -days 365 -subj /CN=node -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \
  -addext basicConstraints=CA:FALSE -addext subjectAltName=$(printf DNS:all-quorate-%d, 0 1 2)DNS:all-quorate.default.svc
kubectl create secret generic certificate --from-file=tls.crt,tls.key,ca.crt
echo 'tokens: {prometheus: {secret_file: prometheus, scopes: [read, write], all_tenants: true}}' >tokens.yml
echo qrt_$(openssl rand -hex 32) >prometheus
kubectl create secret generic tokens --from-file=tokens.yml,prometheus
echo 'groups: [{name: team, interval: 1s, rules: [{record: from_team, expr: vector(2)}]}]' >team.yml
kubectl create configmap team-rules --from-file=team.yml`

// The cluster has OpenShift's API group, so the server runs as a user that the chart does not know.
func TestKubernetesGrowsASingleNodeWithAllValuesToACluster(t *testing.T) {
	prometheus, promtool := buildPrometheus(t)
	if !inParallelNetwork(t, "QUORATE_PROMETHEUS="+prometheus, "QUORATE_PROMTOOL="+promtool) {
		return
	}
	k := startKubernetes(t)
	for kind, group := range map[string]string{
		"ServiceMonitor": "monitoring.coreos.com", "PrometheusRule": "monitoring.coreos.com", "RangeAllocation": "security.openshift.io",
	} {
		k.run(t, "kubectl create -f "+k.file(t, "kind.yaml", fmt.Sprintf(customKindYAML, kind, strings.ToLower(kind), group)))
	}
	k.run(t, createSources)
	k.run(t, "kubectl create secret generic bucket --from-file="+bucketOptions(t, k.exposeToPods(t, startMinio(t)), minioPassword))
	t.Log(k.run(t, "helm install all "+chartDir+" -f testdata/all-values.yaml"))
	k.awaitRollout(t, "all-quorate", 1)
	require.NotContains(t, k.run(t, "kubectl get statefulset/all-quorate -o yaml"), "runAsUser")

	curl := func(pod, path string) string {
		return "curl -sS --noproxy '*' --cacert ~/ca.crt -H 'X-Scope-OrgID: acme' --connect-to ::" + k.containers[pod].address +
			": 'https://all-quorate.default.svc:9240" + path + "'"
	}
	const first, withToken = "all-quorate-0", ` --oauth2-bearer "$(cat ~/prometheus)"`
	k.rejects(t, curl(first, "/api/v1/labels")+" --fail", "error: 401")
	k.run(t, curl(first, "/api/v1/import/prometheus")+withToken+" --fail --data-binary 'alone 7'")
	k.awaitOutput(t, curl(first, "/api/v1/query?query=from_values%2Bfrom_team")+withToken, `,"3"]`)
	k.run(t, ctlIn(first, "backups create test"))
	k.run(t, "kubectl get prometheusrule all-quorate -o 'jsonpath={.spec}' | "+promtool+" check rules")
	dashboards, err := filepath.Glob("../dashboards/*.json")
	require.NoError(t, err)
	uids := k.run(t, "kubectl get configmaps -l grafana_dashboard=1 -o json | jq '.items[].data[] | fromjson | .uid'")
	require.Len(t, strings.Fields(uids), len(dashboards))

	grow := "helm upgrade all " + chartDir + " --reuse-values --set replicationFactor=3"
	k.rejects(t, grow, "also set replicas")
	k.rejects(t, grow+",replicas=5", "must first grow to 3 pods")
	k.run(t, grow+",replicas=3")
	k.awaitRollout(t, "all-quorate", 3)
	k.awaitOutput(t, ctlIn(first, "policies list -o json | jq -c '.[0] | [.replicas, .shards, .retention]'"), `[3,3,"90d"]`)
	k.awaitOutput(t, ctlIn(first, "sets list -o json | jq -c 'map(.members | length) | unique'"), "[3]")
	k.awaitOutput(t, curl("all-quorate-2", "/api/v1/query?query=last_over_time(alone%5B1h%5D)")+withToken, `,"7"]`)
}

// exposeToPods returns an address at which pods reach an HTTP server on the test's loopback.
func (k *kubelet) exposeToPods(t *testing.T, address string) string {
	t.Helper()
	listener, err := net.Listen("tcp", k.machines.address(0)+":0")
	require.NoError(t, err)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address}))
	require.NoError(t, proxy.Listener.Close())
	proxy.Listener = listener
	proxy.Start()
	t.Cleanup(proxy.Close)
	return listener.Addr().String()
}
