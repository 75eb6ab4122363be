//go:build kubernetes

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
)

const (
	chartDir      = "../packaging/helm/quorate"
	scaleInScript = "../packaging/kubernetes/scale-in.sh"
	// withAdminToken is an option of curl.
	withAdminToken = ` --oauth2-bearer "$(kubectl get secret quorate-tokens -o 'go-template={{.data.admin | base64decode}}')" `
)

// try runs a user's command in a shell, while the pods run.
func (k *kubelet) try(t *testing.T, command string) (output string, code int) {
	t.Helper()
	log, err := os.CreateTemp(k.dir, "command-*.log")
	require.NoError(t, err)
	p := startLoggingTo(t, log, command, ".", "bash", "-euo", "pipefail", "-c", command)
	k.await(t, command, func() error {
		if !p.hasExited() {
			return fmt.Errorf("it has printed %s", p.logTail(t))
		}
		return nil
	})
	return string(p.log(t)), p.exitCode(t)
}

func (k *kubelet) run(t *testing.T, command string) string {
	t.Helper()
	t.Log(time.Now().Format(time.TimeOnly), command)
	output, code := k.try(t, command)
	require.Zero(t, code, "%s: %s", command, output)
	return output
}

func (k *kubelet) rejects(t *testing.T, command, reason string) {
	t.Helper()
	output, code := k.try(t, command)
	require.NotZero(t, code, "%s: %s", command, output)
	require.Contains(t, output, reason)
}

// awaitOutput repeats a command until it prints a text.
func (k *kubelet) awaitOutput(t *testing.T, command, want string) {
	t.Helper()
	k.await(t, fmt.Sprintf("%s to print %q", command, want), every(2*time.Second, func() error {
		if output, _ := k.try(t, command); !strings.Contains(output, want) {
			return fmt.Errorf("it prints %s", output)
		}
		return nil
	}))
}

// ctlIn returns the command that runs quorate ctl in a pod.
func ctlIn(pod, args string) string {
	return "kubectl --namespace=default exec " + pod + " -- quorate ctl " + args
}

// ctlList decodes what `ctl NOUN list` prints in the first pod.
func (k *kubelet) ctlList(t *testing.T, noun string, result any) {
	t.Helper()
	output, _ := k.try(t, ctlIn("quorate-0", noun+" list -o json"))
	require.NoError(t, json.Unmarshal([]byte(output), result), output)
}

// awaitRollout waits until a StatefulSet's pods are up to date and ready, and their cluster has no problem.
func (k *kubelet) awaitRollout(t *testing.T, name string, pods int32) {
	t.Helper()
	k.await(t, "the rollout", every(time.Second, func() error {
		var set appsv1.StatefulSet
		k.read(t, "/apis/apps/v1/namespaces/default/statefulsets/"+name, &set)
		require.Equal(t, pods, *set.Spec.Replicas, "the number of pods")
		if s := set.Status; s.ObservedGeneration != set.Generation || s.Replicas != pods || s.UpdatedReplicas != pods || s.ReadyReplicas != pods {
			return fmt.Errorf("its status is %+v", s)
		}
		return nil
	}))
	k.awaitOutput(t, ctlIn(name+"-0", `nodes list -o json | jq -c '[map(select(.state != "removed")) | length]'`), fmt.Sprintf("[%d]", pods))
	k.awaitOutput(t, ctlIn(name+"-0", "status"), "Everything is all right")
}
