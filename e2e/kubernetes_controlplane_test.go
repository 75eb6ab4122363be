//go:build kubernetes

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

const (
	apiServer = "https://127.0.0.1:6443"
	apiToken  = "test"
	// inDefault is the path of the core objects in the namespace of the tests.
	inDefault = "/api/v1/namespaces/default/"
)

const kubeconfig = `
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "` + apiServer + `", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: ` + apiToken + `}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`

// controlPlane is a real etcd, API server, controller manager and scheduler. They have their usual
// ports, so the test needs a network of its own.
type controlPlane struct {
	dir    string
	client *http.Client // accepts every certificate, as a kubelet's probes do
}

// startControlPlane also points kubectl and helm to it.
func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	c := &controlPlane{dir: t.TempDir(), client: &http.Client{
		Timeout: testwait.Deadline, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	}}
	t.Setenv("HOME", c.dir)
	t.Setenv("KUBECONFIG", c.file(t, "kubeconfig", kubeconfig))
	mustRun(t, c.dir, "openssl", "genrsa", "-out", "accounts.key", "2048")
	startProcess(t, "etcd", c.dir, "etcd")
	startProcess(t, "apiserver", c.dir, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.",
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--token-auth-file="+c.file(t, "tokens.csv", apiToken+",admin,1,system:masters"), "--authorization-mode=RBAC",
		"--service-account-issuer=test", "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--feature-gates=PodTopologyLabelsAdmission=true")
	testwait.Until(t, "the API server", every(time.Second, func() error {
		_, err := c.request(t.Context(), http.MethodGet, "/readyz", nil)
		return err
	}))
	// The machines send no heartbeats, so nothing may miss them.
	startProcess(t, "controllers", c.dir, "kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
		"--secure-port=0", "--controllers=*,-nodelifecycle", "--flex-volume-plugin-dir=flex")
	startProcess(t, "scheduler", c.dir, "kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
	mustRun(t, c.dir, "kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
	return c
}

// file writes a file, and returns its path.
func (c *controlPlane) file(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(c.dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (c *controlPlane) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, apiServer+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+apiToken)
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	return successfulBody(c.client, req)
}

// successfulBody returns an error unless the answer is a 2xx.
func successfulBody(client *http.Client, req *http.Request) ([]byte, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %s: %s", req.Method, req.URL, resp.Status, body)
	}
	return body, err
}

func (c *controlPlane) read(t *testing.T, path string, object any) {
	t.Helper()
	body, err := c.request(t.Context(), http.MethodGet, path, nil)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(body, object))
}

const storageClassYAML = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: zonal, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
`

const machineYAML = `---
apiVersion: v1
kind: Node
metadata:
  name: machine-%[1]d
  labels: {kubernetes.io/hostname: machine-%[1]d, kubernetes.io/os: linux, topology.kubernetes.io/zone: %[2]s}
status: {capacity: {cpu: 4, memory: 16Gi, pods: 10}}
`

const volumeYAML = `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-%d}
spec:
  storageClassName: zonal
  capacity: {storage: 50Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /unused}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [%s]}]}]}}
`

// addMachines registers machines in three zones, and twice as many volumes.
func (c *controlPlane) addMachines(t *testing.T, count int) {
	t.Helper()
	var objects strings.Builder
	objects.WriteString(storageClassYAML)
	for i := 1; i <= count; i++ {
		fmt.Fprintf(&objects, machineYAML, i, zoneOfMachine(i))
		fmt.Fprintf(&objects, volumeYAML, i, zoneOfMachine(i))
		fmt.Fprintf(&objects, volumeYAML, count+i, zoneOfMachine(i))
	}
	mustRun(t, c.dir, "kubectl", "create", "--validate=false", "-f", c.file(t, "machines.yaml", objects.String()))
	mustRun(t, c.dir, "kubectl", "taint", "nodes", "--all", "node.kubernetes.io/not-ready-")
}

func zoneOfMachine(number int) string { return fmt.Sprintf("zone-%d", number%3) }
