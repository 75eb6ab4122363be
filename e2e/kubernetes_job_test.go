//go:build kubernetes

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func isOfJob(pod corev1.Pod) bool { return pod.Labels["batch.kubernetes.io/job-name"] != "" }

// syncJobPod runs the pod of a Job to its end, with the rights of its ServiceAccount. It stays in the
// test's network, where the API server is.
func (k *kubelet) syncJobPod(t *testing.T, pod corev1.Pod) {
	t.Helper()
	if pod.DeletionTimestamp != nil {
		_, _ = k.request(t.Context(), http.MethodDelete, inDefault+"pods/"+pod.Name+"?gracePeriodSeconds=0", nil) // it may be gone
		return
	}
	spec := pod.Spec.Containers[0]
	if pod.Status.Phase == corev1.PodSucceeded || k.images[spec.Image] == "" {
		return
	}
	root := filepath.Join(k.dir, pod.Name)
	mustRun(t, ".", "install", "-D", k.images[spec.Image], root+"/usr/bin/quorate")
	authority, err := os.ReadFile(k.dir + "/apiserver.crt")
	require.NoError(t, err)
	require.Len(t, spec.VolumeMounts, 1, "the credentials of the ServiceAccount")
	account := root + spec.VolumeMounts[0].MountPath
	require.NoError(t, os.MkdirAll(account, 0o755))
	token := mustRun(t, ".", "sh", "-c", `printf %s "$(kubectl create token "$0")"`, pod.Spec.ServiceAccountName)
	projectFiles(t, account, map[string]string{"token": token, "namespace": pod.Namespace, "ca.crt": string(authority)}, 0o644, 0)

	enter := []string{"KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=6443", "chroot", "--userspec=65532:65532", root, "/usr/bin/quorate"}
	t.Log(mustRun(t, ".", "env", slices.Concat(enter, spec.Args)...))
	require.NoError(t, os.RemoveAll(root))
	_, err = k.request(t.Context(), http.MethodPatch, inDefault+"pods/"+pod.Name+"/status", []byte(`{"status": {"phase": "Succeeded"}}`))
	require.NoError(t, err)
}

// lacksSecret reports whether a pod must wait for a Secret.
func (k *kubelet) lacksSecret(t *testing.T, pod corev1.Pod) bool {
	t.Helper()
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		if v.Secret == nil {
			return false
		}
		_, err := k.request(t.Context(), http.MethodGet, inDefault+"secrets/"+v.Secret.SecretName, nil)
		return err != nil
	})
}

// userOf returns what precedes the host in a URL with one of the created tokens.
func (k *kubelet) userOf(t *testing.T, token string) string {
	t.Helper()
	var secret corev1.Secret
	k.read(t, inDefault+"secrets/quorate-tokens", &secret)
	return "any:" + string(secret.Data[token]) + "@"
}
