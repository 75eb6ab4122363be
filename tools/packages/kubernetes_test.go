package packages

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/yaml"
)

// cluster has the objects that `kubectl apply -k` makes and the tests use.
type cluster struct {
	nodes  *appsv1.StatefulSet
	config *corev1.ConfigMap
	peers  *corev1.Service
}

// render returns the objects of the manifests. Unknown and repeated fields fail the
// test.
func render(t *testing.T) cluster {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		admissionv1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, corev1.AddToScheme, networkingv1.AddToScheme, policyv1.AddToScheme, rbacv1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	rendered := run(t, "go", "tool", "kustomize", "build", filepath.Join(built(t), "kubernetes"))
	var c cluster
	for documents := yaml.NewDocumentDecoder(io.NopCloser(strings.NewReader(rendered))); ; {
		document := make([]byte, len(rendered))
		n, err := documents.Read(document)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		object, _, err := decoder.Decode(document[:n], nil, nil)
		if err != nil {
			t.Fatalf("%v in\n%s", err, document[:n])
		}
		switch o := object.(type) {
		case *appsv1.StatefulSet:
			c.nodes = o
		case *corev1.ConfigMap:
			if o.Data["quorate.yml"] != "" {
				c.config = o
			}
		case *corev1.Service:
			if o.Spec.ClusterIP == corev1.ClusterIPNone {
				c.peers = o
			}
		}
	}
	if c.nodes == nil || c.config == nil || c.peers == nil {
		t.Fatalf("the manifests lack a StatefulSet, a ConfigMap or a headless Service:\n%s", rendered)
	}
	return c
}

// pod is a node of the cluster as Kubernetes would run it: the image's files, the
// volumes, an address that is new after each start, and the arguments of the manifest.
type pod struct {
	name, namespace, root, address string
	container                      corev1.Container
	process                        *exec.Cmd
	log                            bytes.Buffer
}

// The user of the image, to whom fsGroup gives the volume.
const user = 65532

// newPod makes a pod, which is not started yet, on a bridge in the namespace hub. secrets has a
// directory for each of its Secrets.
func newPod(t *testing.T, c cluster, hub, secrets string, ordinal int) *pod {
	t.Helper()
	p := &pod{
		name: fmt.Sprintf("%s-%d", c.nodes.Name, ordinal), namespace: fmt.Sprintf("%s-%d", hub, ordinal), root: t.TempDir(),
		container: c.nodes.Spec.Template.Spec.Containers[0],
	}
	addNamespace(t, p.namespace)
	port := fmt.Sprintf("pod%d", ordinal)
	run(t, "ip", "link", "add", "eth0", "netns", p.namespace, "type", "veth", "peer", "name", port, "netns", hub)
	run(t, "ip", "-n", hub, "link", "set", port, "master", "bridge", "up")
	run(t, "ip", "-n", p.namespace, "link", "set", "eth0", "up")

	run(t, "install", "-D", filepath.Join(built(t), "container", "amd64", "quorate"), p.root+"/usr/bin/quorate")
	for _, m := range p.container.VolumeMounts {
		if err := os.MkdirAll(p.root+m.MountPath, 0o755); err != nil {
			t.Fatal(err)
		}
		if m.Name == c.nodes.Spec.VolumeClaimTemplates[0].Name || m.MountPath == "/tmp" {
			if err := os.Chown(p.root+m.MountPath, user, user); err != nil {
				t.Fatal(err)
			}
		}
		if m.Name == "tokens" || m.Name == "peer-tls" {
			run(t, "sh", "-c", fmt.Sprintf(`install -m 440 -g %d "$0"/* "$1"`, user), filepath.Join(secrets, m.Name), p.root+m.MountPath)
		}
		if m.Name != "config" {
			continue
		}
		for name, content := range c.config.Data {
			if err := os.WriteFile(filepath.Join(p.root+m.MountPath, name), []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.Chmod(p.root, 0o755); err != nil {
		t.Fatal(err)
	}
	return p
}

func addNamespace(t *testing.T, name string) {
	t.Helper()
	run(t, "ip", "netns", "add", name)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", name).Run() })
	run(t, "ip", "-n", name, "link", "set", "lo", "up")
}

// start starts the server at a new address.
func (p *pod) start(t *testing.T, address string) {
	t.Helper()
	run(t, "ip", "-n", p.namespace, "addr", "flush", "dev", "eth0")
	run(t, "ip", "-n", p.namespace, "addr", "add", address+"/24", "dev", "eth0")
	p.address = address
	fields := map[string]string{"metadata.name": p.name, "status.podIP": address}
	args := []string{"netns", "exec", p.namespace, "chroot", fmt.Sprintf("--userspec=%d:%[1]d", user), p.root, "/usr/bin/quorate"}
	for _, arg := range p.container.Args {
		for _, e := range p.container.Env {
			arg = strings.ReplaceAll(arg, "$("+e.Name+")", fields[e.ValueFrom.FieldRef.FieldPath])
		}
		args = append(args, arg)
	}
	p.process = exec.Command("ip", args...)
	p.process.Stderr = &p.log
	if err := p.process.Start(); err != nil {
		t.Fatal(err)
	}
}

// preStop runs the hook that comes before a stop, and fails the test unless it agrees.
func (p *pod) preStop(t *testing.T) {
	t.Helper()
	args := []string{"netns", "exec", p.namespace, "env", "PATH=/usr/bin:/usr/sbin", "chroot", fmt.Sprintf("--userspec=%d:%[1]d", user), p.root}
	run(t, "ip", append(args, p.container.Lifecycle.PreStop.Exec.Command...)...)
}

// stop ends the server as Kubernetes does, and fails the test if it has not ended well.
func (p *pod) stop(t *testing.T) {
	t.Helper()
	if err := p.process.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := p.process.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", p.name, err, &p.log)
	}
	p.process = nil
}

// get asks the pod's port for clients.
func (p *pod) get(t *testing.T, path string, options ...string) (string, error) {
	t.Helper()
	args := append([]string{"netns", "exec", p.namespace, "curl", "-sS", "--fail-with-body", "--max-time", "20"}, options...)
	args = append(args, "--oauth2-bearer", run(t, "cat", p.root+"/etc/quorate-tokens/admin"))
	args = append(args, fmt.Sprintf("http://%s:%d%s", p.address, p.container.Ports[0].ContainerPort, path))
	out, err := exec.CommandContext(t.Context(), "ip", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", path, err, out)
	}
	return string(out), nil
}

func (p *pod) awaitReady(t *testing.T) {
	t.Helper()
	await(t, p.name+" to be ready", func() error {
		_, err := p.get(t, p.container.ReadinessProbe.HTTPGet.Path)
		return err
	})
}

// publish gives all pods the addresses that the headless service has for its name.
func publish(t *testing.T, service string, pods []*pod, addresses []string) {
	t.Helper()
	hosts := "127.0.0.1 localhost\n"
	for i, address := range addresses {
		hosts += fmt.Sprintf("%s %s %s.%[2]s\n", address, service, pods[i].name)
	}
	for _, p := range pods {
		if err := os.WriteFile(p.root+"/etc/hosts", []byte(hosts), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheManifestsMakeAClusterThatSurvivesARollingUpdate(t *testing.T) {
	c := render(t)
	hub := fmt.Sprintf("quorate-pods-%d", os.Getpid())
	addNamespace(t, hub)
	run(t, "ip", "-n", hub, "link", "add", "bridge", "type", "bridge")
	run(t, "ip", "-n", hub, "link", "set", "bridge", "up")
	secrets := t.TempDir() // there is no API server for the Job
	run(t, filepath.Join(built(t), "container", "amd64", "quorate"), "secrets", "create", "--dir="+secrets, "tokens", "peer-tls")
	var pods []*pod
	var addresses []string
	for i := range int(*c.nodes.Spec.Replicas) {
		pods = append(pods, newPod(t, c, hub, secrets, i))
		addresses = append(addresses, fmt.Sprintf("10.0.0.%d", 10+i))
	}
	publish(t, c.peers.Name, pods, addresses)
	for i, p := range pods { // all at once, as podManagementPolicy says
		p.start(t, addresses[i])
		t.Cleanup(func() {
			if p.process != nil {
				_ = p.process.Process.Kill()
				_ = p.process.Wait()
			}
			if t.Failed() {
				t.Logf("%s:\n%s", p.name, &p.log)
			}
		})
	}
	for _, p := range pods {
		p.awaitReady(t)
	}

	// An update replaces the last pod first, and waits until it is ready again.
	written := 0
	for i := len(pods) - 1; i >= 0; i-- {
		other := pods[(i+1)%len(pods)]
		write := func() {
			await(t, "a write through "+other.name, func() error {
				_, err := other.get(t, "/api/v1/import/prometheus", "--data-binary", fmt.Sprintf(`update{step="%d"} 1`, written))
				return err
			})
			written++
		}
		write()
		pods[i].preStop(t)
		pods[i].stop(t)
		write()
		addresses[i] = fmt.Sprintf("10.0.0.%d", 20+i)
		publish(t, c.peers.Name, pods, addresses)
		pods[i].start(t, addresses[i])
		pods[i].awaitReady(t)
		write()
	}
	for _, p := range pods {
		await(t, "all samples from "+p.name, func() error {
			answer, err := p.get(t, "/api/v1/query?query="+url.QueryEscape("count(last_over_time(update[1h]))"))
			if err == nil && !strings.Contains(answer, fmt.Sprintf(`,"%d"]`, written)) {
				err = fmt.Errorf("want %d samples, got %s", written, answer)
			}
			return err
		})
	}
	for _, p := range pods {
		p.stop(t)
	}
}
