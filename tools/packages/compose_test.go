package packages

import (
	"encoding/json"
	"os"
	"testing"
)

const fetchComposeToken = "TOKEN=$(docker compose cp node-2:/secrets/tokens/admin - | tar -xO)"

// useCompose has the real Compose start the nodes and Prometheus. The system reaches no registry,
// so Prometheus' image is made of its binary, and Grafana does not run.
func useCompose(t *testing.T, s system) {
	t.Helper()
	tools := cache(t)
	run(t, "../conda.sh", tools+"/compose", "docker-compose=2.40.1")
	run(t, "../prometheus/build.sh", tools)
	run(t, "install", "-D", "--target-directory="+s.root+"/usr/local/lib/docker/cli-plugins", tools+"/compose/bin/docker-compose")
	run(t, "install", "-D", "--target-directory="+s.root+"/mnt/prometheus/bin", tools+"/prometheus")
	run(t, "cp", "--recursive", "../../packaging", "../../alerts", "../../dashboards", s.root+"/mnt/")
	s.shell(t, "chmod -R a+rX packaging alerts dashboards\n"+loadImage(t))
	compose := func(script string) string { return s.shell(t, documented(t, "cd packaging/compose")+"\n"+script) }

	services := checkServices(t, s, compose("docker compose config --format=json"))
	s.shell(t, `tar -c -C prometheus . | docker import --change='ENTRYPOINT ["/bin/prometheus"]' - `+services["prometheus"].Image)
	up := documented(t, "docker compose up --wait") + " node-1 node-2 node-3 prometheus"
	awaitHealthy := until(documented(t, "docker compose exec node-1 quorate ctl status")+` | grep "all right"`) +
		until("docker compose exec node-1 quorate ctl nodes ok-to-stop")
	compose(up + awaitHealthy)
	s.awaitSeries(t, "9260", `count(quorate_build_info{version="`+version(t)+`"}) == 3`)
	s.shell(t, "curl -sf http://127.0.0.1:9090/api/v1/rules | grep -o Quorate")
	write, query := firstLinesWithToken(t, fetchComposeToken)
	compose(write)

	// Prometheus reports the stop through the other nodes.
	compose(documented(t, "docker compose stop node-1"))
	s.awaitSeries(t, "9250", `up{instance="node-1:9240"} == 0`)

	// The containers come back with their volumes, perhaps at each other's addresses.
	compose(documented(t, "docker compose down") + "\n" + up + awaitHealthy + query)
}

// service is a part of what `docker compose config` prints.
type service struct {
	Image string
	Ports []struct {
		HostIP string `json:"host_ip"`
	}
	Volumes []struct{ Type, Source string }
}

// checkServices fails the test if other machines can reach a service, or if a mounted file is missing.
func checkServices(t *testing.T, s system, config string) map[string]service {
	t.Helper()
	var project struct{ Services map[string]service }
	if err := json.Unmarshal([]byte(config), &project); err != nil {
		t.Fatal(err)
	}
	for name, service := range project.Services {
		for _, port := range service.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("%s publishes a port on %q", name, port.HostIP)
			}
		}
		for _, volume := range service.Volumes {
			if _, err := os.Stat(s.root + volume.Source); volume.Type == "bind" && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	return project.Services
}

// awaitSeries waits until a query at a published port has a result.
func (s system) awaitSeries(t *testing.T, port, query string) {
	t.Helper()
	s.shell(t, "cd packaging/compose\n"+fetchComposeToken+"\nexport TOKEN query='"+query+"'"+until(`curl -sf -u "any:$TOKEN" http://127.0.0.1:`+port+`/api/v1/query --data-urlencode "query=$query" | jq -e ".data.result[0].value[1]" | grep "[0-9]"`))
}
