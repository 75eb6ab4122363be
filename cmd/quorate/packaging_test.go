package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// The files in packaging start the server, ask it and say where its data and ports are.
// These tests hold them against its flags and settings, and against each other.
const packaging = "../../packaging"

// stopTime is what the server needs to stop beside flush.shutdown_timeout.
const stopTime = 5 * time.Second

// started returns the settings with which the arguments start a server. The configuration
// that they name is file.
func started(t *testing.T, args []string, installed, file string) config.Config {
	t.Helper()
	var line commandLine
	if _, err := parse(&line, args); err != nil {
		t.Fatal(err)
	}
	if line.Serve.ConfigFile != installed {
		t.Errorf("%q reads %q, but the configuration is %s", args, line.Serve.ConfigFile, installed)
	}
	settings, err := config.Load(filepath.Join(packaging, file), line.Serve.overrides()...)
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

// asksReady fails the test if the arguments are not the probe of the admin listener, or
// if that is not where the settings have it.
func asksReady(t *testing.T, args []string, settings config.Config) {
	t.Helper()
	var line commandLine
	chosen, err := parse(&line, args)
	if err != nil {
		t.Fatal(err)
	}
	if chosen.Command() != "ctl ready" || line.Ctl.Ready.URL.url().Host != settings.Admin.Listen {
		t.Errorf("%q asks %v, want ctl ready at %s", args, line.Ctl.Ready.URL.url(), settings.Admin.Listen)
	}
}

func readPackaging(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(packaging, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func portOf(t *testing.T, address string) int {
	t.Helper()
	_, text, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func TestTheServiceFitsTheServer(t *testing.T) {
	unit := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^(\w+)=(.*)$`).FindAllStringSubmatch(readPackaging(t, "quorate.service"), -1) {
		unit[m[1]] = m[2]
	}
	var packaged struct {
		Contents []struct{ Src, Dst string }
	}
	if err := yaml.Unmarshal([]byte(readPackaging(t, "nfpm.yaml")), &packaged); err != nil {
		t.Fatal(err)
	}
	installed := map[string]string{}
	for _, c := range packaged.Contents {
		installed[filepath.Base(c.Src)] = c.Dst
	}

	command := strings.Fields(unit["ExecStart"])
	if command[0] != installed["quorate"] {
		t.Errorf("the service starts %s, but the package has %s", command[0], installed["quorate"])
	}
	settings := started(t, command[1:], installed["quorate.yml"], "quorate.yml")
	if want := "/var/lib/" + unit["StateDirectory"]; settings.DataDir != want {
		t.Errorf("data_dir is %s, but the service may write to %s", settings.DataDir, want)
	}
	seconds, err := strconv.Atoi(unit["TimeoutStopSec"])
	if err != nil {
		t.Fatal(err)
	}
	if stop := time.Duration(seconds) * time.Second; stop < settings.Flush.ShutdownTimeout+stopTime {
		t.Errorf("the service is killed after %v, while it still stops", stop)
	}
	// Go exits with 2 after a panic, and a node with 1 when its disk hangs.
	if unit["Restart"] != "on-failure" || unit["RestartPreventExitStatus"] != "" || unit["StartLimitIntervalSec"] != "0" {
		t.Errorf("the service is not restarted after every failure: %v", unit)
	}
}

func TestTheImageFitsTheServer(t *testing.T) {
	text := readPackaging(t, "container/Dockerfile")
	// instruction returns what follows a name that the file has once.
	instruction := func(name string) string {
		found := regexp.MustCompile(`(?m)^`+name+` (.*)$`).FindAllStringSubmatch(text, -1)
		if len(found) != 1 {
			t.Fatalf("the file has %s %d times, want once", name, len(found))
		}
		return found[0][1]
	}
	list := func(text string) (args []string) {
		if err := json.Unmarshal([]byte(text), &args); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return args
	}
	if entry := list(instruction("ENTRYPOINT")); !slices.Equal(entry, []string{"quorate"}) {
		t.Errorf("the image starts %q", entry)
	}
	settings := started(t, list(instruction("CMD")), strings.Fields(instruction("COPY quorate.yml"))[0], "container/quorate.yml")
	if volume := instruction("VOLUME"); volume != settings.DataDir {
		t.Errorf("the volume is %s, but data_dir is %s", volume, settings.DataDir)
	}
	if ports, want := instruction("EXPOSE"), []int{portOf(t, settings.HTTP.Listen), portOf(t, settings.Peer.Listen)}; ports != strconv.Itoa(want[0])+" "+strconv.Itoa(want[1]) {
		t.Errorf("the image exposes %s, but the server listens on %d", ports, want)
	}
	if roots := instruction("COPY ca-certificates.crt"); roots != "/etc/ssl/certs/ca-certificates.crt" {
		t.Errorf("the root certificates are in %s, where Go does not look first", roots)
	}
	if !strings.Contains(text, "\nCOPY --chown="+instruction("USER")+" data /tmp\n") {
		t.Error("the image has no /tmp of its user")
	}
	_, probe, _ := strings.Cut(instruction("HEALTHCHECK"), "CMD ")
	asksReady(t, list(probe)[1:], settings)
}

// manifest has what the tests read of a Kubernetes object.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ClusterIP string `yaml:"clusterIP"`
		Unready   bool   `yaml:"publishNotReadyAddresses"`
		Replicas  int
		Start     string `yaml:"podManagementPolicy"`
		Template  struct{ Spec podSpec }
	}
}

type podSpec struct {
	Grace      int `yaml:"terminationGracePeriodSeconds"`
	Containers []struct {
		Args  []string
		Ports []struct {
			Name   string
			Number int `yaml:"containerPort"`
		}
		Mounts []struct {
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
		Lifecycle struct {
			PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
		}
		Liveness  probe `yaml:"livenessProbe"`
		Readiness probe `yaml:"readinessProbe"`
	}
}

type probe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

// readManifests returns the objects of the cluster, each by kind and name.
func readManifests(t *testing.T) map[string]manifest {
	t.Helper()
	objects := map[string]manifest{}
	for decoder := yaml.NewDecoder(strings.NewReader(readPackaging(t, "kubernetes/cluster.yaml"))); ; {
		var m manifest
		err := decoder.Decode(&m)
		if errors.Is(err, io.EOF) {
			return objects
		}
		if err != nil {
			t.Fatal(err)
		}
		objects[m.Kind+" "+m.Metadata.Name] = m
	}
}

func TestThePodsFitTheServer(t *testing.T) {
	objects := readManifests(t)
	set := objects["StatefulSet quorate"].Spec
	if len(set.Template.Spec.Containers) != 1 {
		t.Fatalf("a pod has %d containers, want one", len(set.Template.Spec.Containers))
	}
	pod := set.Template.Spec.Containers[0]
	var args []string
	for _, arg := range pod.Args {
		args = append(args, strings.NewReplacer("$(POD_NAME)", "quorate-0", "$(POD_IP)", "10.0.0.1", "$(POD_ZONE)", "").Replace(arg))
	}
	settings := started(t, args, "/etc/quorate/quorate.yml", "kubernetes/quorate.yml")
	if settings.NodeName != "quorate-0" || settings.Peer.Listen != "[10.0.0.1]:9241" {
		t.Errorf("the node is %s at %s, not the pod", settings.NodeName, settings.Peer.Listen)
	}

	ports := map[string]int{}
	for _, p := range pod.Ports {
		ports[p.Name] = p.Number
	}
	if want := map[string]int{"http": portOf(t, settings.HTTP.Listen), "peer": portOf(t, settings.Peer.Listen)}; !maps.Equal(ports, want) {
		t.Errorf("the pod's ports are %v, but the server listens on %v", ports, want)
	}
	var mounts []string
	for _, m := range pod.Mounts {
		mounts = append(mounts, m.Path)
	}
	if want := []string{settings.DataDir, "/etc/quorate", "/tmp", settings.Ruler.Directory + "/anonymous/quorate-rules",
		filepath.Dir(settings.Peer.CertFile), filepath.Dir(settings.Access.TokensFile)}; !slices.Equal(mounts, want) {
		t.Errorf("the pod mounts %q, want %q", mounts, want)
	}

	if set.Replicas != settings.Cluster.Expect || set.Start != "Parallel" {
		t.Errorf("%d pods start %s, but a cluster forms when %d see each other", set.Replicas, set.Start, settings.Cluster.Expect)
	}
	name, _, _ := strings.Cut(settings.Cluster.Join, ":")
	if peers := objects["Service "+name].Spec; peers.ClusterIP != "None" || !peers.Unready {
		t.Errorf("cluster.join names %s, which is no headless service of pods that are not ready yet: %+v", name, peers)
	}
	for i := range settings.Cluster.Expect {
		if founder := fmt.Sprintf("quorate-%d.%s:%d", i, name, ports["peer"]); !slices.Contains(config.Split(settings.Cluster.Join), founder) {
			t.Errorf("cluster.join lacks %s: added pods would not count it while it has no address", founder)
		}
	}

	var line commandLine
	command := pod.Lifecycle.PreStop.Exec.Command
	if _, err := parse(&line, command[1:]); err != nil {
		t.Fatal(err)
	}
	hook := line.Ctl.Nodes.OkToStop
	if command[0] != "quorate" || !hook.Wait || hook.Node != "" || hook.URL.url().Host != settings.Admin.Listen {
		t.Errorf("%q does not wait until the pod's own node may stop", command)
	}
	grace := time.Duration(set.Template.Spec.Grace)*time.Second - hook.Delay - hook.Timeout
	if grace < settings.Flush.ShutdownTimeout+stopTime {
		t.Errorf("a pod has %v to stop, which is too short", grace)
	}
}

func TestTheProbesOfThePodsAreAnswered(t *testing.T) {
	pod := readManifests(t)["StatefulSet quorate"].Spec.Template.Spec.Containers[0]
	s := startServer(t)
	for _, p := range []probe{pod.Liveness, pod.Readiness} {
		if p.Get.Port != "http" {
			t.Errorf("the probe of %s asks port %s, want http", p.Get.Path, p.Get.Port)
		}
		testwait.Until(t, "a good answer to the probe of "+p.Get.Path, func() error {
			_, err := fetch(t.Context(), "http://"+s.address+p.Get.Path)
			return err
		})
	}
	if err := s.stop(); err != nil {
		t.Error(err)
	}
}

func TestWhatListensOnANetworkIsClosed(t *testing.T) {
	variables := func(string) (string, bool) { return "node-1", true }
	for file, isCluster := range map[string]bool{"container/quorate.yml": false, "compose/quorate.yml": true, "kubernetes/quorate.yml": true} {
		settings, err := config.LoadExpanded(filepath.Join(packaging, file), variables)
		if err != nil {
			t.Fatal(err)
		}
		if !settings.Access.Required || settings.HTTP.AllowInsecure {
			t.Errorf("%s requires no tokens", file)
		}
		if peer := settings.Peer; peer.AllowInsecure || peer.AllowPlaintext || isCluster && peer.CertFile == "" {
			t.Errorf("%s allows plaintext between nodes", file)
		}
	}
}
