//go:build kubernetes

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// container stands in for the container of a pod. It is a process of the pod's user, with a root
// directory of its own, in the network namespace of its machine.
type container struct {
	*process
	pod           corev1.Pod
	machine       int
	address, root string
	enter         string // a script that runs its arguments in the container

	liveness, readiness prober
	ready               bool
	hook                *process // preStop, once it has started
	terminated, lost    bool
}

func (c *container) spec() corev1.Container { return c.pod.Spec.Containers[0] }

// start starts the image's binary with the pod's arguments and environment.
func (c *container) start(t *testing.T, binary, netns string) {
	t.Helper()
	mustRun(t, ".", "install", "-D", binary, c.root+"/usr/bin/quorate")
	fields := map[string]string{"metadata.name": c.pod.Name, "status.podIP": c.address}
	for name, value := range c.pod.Labels {
		fields["metadata.labels['"+name+"']"] = value
	}
	args, environment := slices.Clone(c.spec().Args), "PATH=/usr/bin"
	for _, e := range c.spec().Env {
		if e.ValueFrom != nil {
			e.Value = fields[e.ValueFrom.FieldRef.FieldPath]
		}
		environment += fmt.Sprintf(" '%s=%s'", e.Name, e.Value)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+e.Name+")", e.Value)
		}
	}
	user := c.pod.Spec.SecurityContext
	script := fmt.Sprintf(`exec nsenter --net=/run/netns/%s env -i %s "$(command -v chroot)" --userspec=%d:%d --groups=%d '%s' "$@"`,
		netns, environment, *user.RunAsUser, *user.RunAsGroup, *user.FSGroup, c.root)
	require.NoError(t, os.WriteFile(c.enter, []byte(script), 0o600))
	c.process = c.exec(t, c.pod.Name, append([]string{"quorate"}, args...))
}

func (c *container) exec(t *testing.T, name string, command []string) *process {
	t.Helper()
	return startProcess(t, name, ".", "sh", append([]string{c.enter}, command...)...)
}

// kill ends the server and its hook.
func (c *container) kill(t *testing.T) {
	t.Helper()
	if c.hook != nil {
		c.hook.kill(t)
	}
	c.process.kill(t)
}

// mount creates or updates the volumes. The rest of the root directory is read-only for the user.
func (c *container) mount(t *testing.T, api *controlPlane) {
	t.Helper()
	volumes, group := c.pod.Spec.Volumes, int(*c.pod.Spec.SecurityContext.FSGroup)
	for _, m := range c.spec().VolumeMounts {
		dir := c.root + m.MountPath
		require.NoError(t, os.MkdirAll(dir, 0o755))
		files := map[string]string{}
		switch v := volumes[slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.Name == m.Name })]; {
		case v.ConfigMap != nil:
			var source corev1.ConfigMap
			api.read(t, inDefault+"configmaps/"+v.ConfigMap.Name, &source)
			projectFiles(t, dir, source.Data, os.FileMode(*v.ConfigMap.DefaultMode), group)
		case v.Secret != nil:
			var found corev1.SecretList
			api.read(t, inDefault+"secrets?fieldSelector=metadata.name="+v.Secret.SecretName, &found)
			if len(found.Items) == 0 { // a running container keeps its files
				continue
			}
			for name, content := range found.Items[0].Data {
				files[name] = string(content)
			}
			projectFiles(t, dir, files, os.FileMode(*v.Secret.DefaultMode), group)
		case v.PersistentVolumeClaim != nil, v.EmptyDir != nil:
			require.NoError(t, os.Chown(dir, 0, group))
			require.NoError(t, os.Chmod(dir, os.ModeSetgid|0o775))
		default:
			t.Fatalf("volume %s is of an unsupported kind", v.Name)
		}
	}
}

// projectFiles replaces all files at once, as a kubelet does: each is a link through the link ..data.
func projectFiles(t *testing.T, dir string, files map[string]string, mode os.FileMode, group int) {
	t.Helper()
	version := fmt.Sprintf("..%x", sha256.Sum256(fmt.Append(nil, files)))
	if current, _ := os.Readlink(dir + "/..data"); current == version {
		return
	}
	before, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(filepath.Join(dir, version), 0o755))
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, version, name), []byte(content), mode))
		require.NoError(t, os.Chown(filepath.Join(dir, version, name), 0, group))
	}
	link := func(target, name string) {
		require.NoError(t, os.Symlink(target, dir+"/..data_tmp"))
		require.NoError(t, os.Rename(dir+"/..data_tmp", filepath.Join(dir, name)))
	}
	link(version, "..data")
	for name := range files {
		link("..data/"+name, name)
	}
	for _, entry := range before {
		if _, stays := files[entry.Name()]; !stays && entry.Name() != "..data" {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, entry.Name())))
		}
	}
}

// prober has the results of one probe.
type prober struct {
	last     time.Time
	passed   bool  // at least once
	failures int32 // in a row
}

// probe runs a probe if it is due, and reports whether it has failed too often.
func (c *container) probe(t *testing.T, client *http.Client, spec *corev1.Probe, p *prober) (failed bool) {
	t.Helper()
	if time.Since(p.last) >= time.Duration(spec.PeriodSeconds)*time.Second {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(spec.TimeoutSeconds)*time.Second)
		defer cancel()
		ports := c.spec().Ports
		port := ports[slices.IndexFunc(ports, func(p corev1.ContainerPort) bool { return p.Name == spec.HTTPGet.Port.StrVal })]
		target := fmt.Sprintf("%s://%s:%d%s", spec.HTTPGet.Scheme, c.address, port.ContainerPort, spec.HTTPGet.Path)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
		require.NoError(t, err)
		req.Close = true
		p.last = time.Now()
		p.failures++
		if _, err := successfulBody(client, req); err == nil {
			p.passed, p.failures = true, 0
		}
	}
	return p.failures >= spec.FailureThreshold
}
