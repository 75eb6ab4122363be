package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// routes are all that a release serves but writes, which content_test.go sends. In
// the values, START and END are the limits of a day and SET is a set. Requests that
// change something come last.
const routes = `
GET /
GET /metrics
GET /-/healthy
GET /-/ready
GET,POST /api/v1/query query=http_requests_total time=END timeout=5s limit=1 lookback_delta=1m stats=all consistency=strong
GET,POST /api/v1/query_range query=http_requests_total start=START end=END step=600 timeout=5s limit=1 lookback_delta=1m stats=all consistency=stale
GET,POST /api/v1/query_exemplars query=http_requests_total start=START end=END consistency=strong
GET,POST /api/v1/format_query query=http_requests_total
GET,POST /api/v1/parse_query query=http_requests_total
GET,POST /api/v1/labels match[]=http_requests_total start=START end=END limit=5 consistency=strong
GET,POST /api/v1/label/instance/values match[]=http_requests_total start=START end=END limit=5 consistency=strong
GET,POST /api/v1/series match[]=http_requests_total start=START end=END limit=5 consistency=strong
GET /api/v1/metadata metric=http_requests_total limit=5 limit_per_metric=1 consistency=strong
GET /api/v1/status/tsdb limit=5
GET /api/v1/status/buildinfo
GET /api/v1/status/runtimeinfo
GET /api/v1/status/flags
GET /api/v1/status/config
GET /api/v1/status/walreplay
GET /api/v1/status/tsdb/blocks
GET /api/v1/features
GET /api/v1/notifications
GET /api/v1/openapi.yaml
GET /api/v1/scrape_pools
GET /api/v1/targets
GET /api/v1/targets/metadata
GET /api/v1/alertmanagers
GET /api/v1/alerts
GET /api/v1/rules type=alert exclude_alerts=true group_limit=5
GET,POST /api/v1/search/metric_names limit=5
GET,POST /api/v1/search/label_names limit=5
GET,POST /api/v1/search/label_values label=instance limit=5
OPTIONS /api/v1/query
GET /prometheus/api/v1/query query=http_requests_total time=END
GET /debug/pprof/
GET /debug/pprof/cmdline
GET /debug/pprof/symbol
GET /debug/pprof/heap
GET /api/v1/admin/sets
GET /api/v1/admin/nodes
GET /api/v1/admin/tenants
GET /api/v1/admin/policies
GET /api/v1/admin/buckets
GET /api/v1/admin/cluster/sets node=node-1 bucket=1
GET /api/v1/admin/checksums
GET /api/v1/admin/sets/checksum set=SET
GET /api/v1/admin/replicas node=node-1 set=SET broken=false
GET /api/v1/admin/describe/node node=node-1
GET /api/v1/admin/describe/tenant tenant=shop
GET /api/v1/admin/describe/policy policy=default
GET /api/v1/admin/describe/bucket bucket=1
GET /api/v1/admin/describe/set set=SET
GET /api/v1/admin/meta unconfirmed=true
GET /api/v1/admin/meta/dump unconfirmed=true
GET /api/v1/admin/controllers
GET /api/v1/admin/controllers/plan
POST /api/v1/admin/controllers/pause loop=seal
POST /api/v1/admin/controllers/resume loop=seal
POST /api/v1/admin/flush
POST /api/v1/admin/tenants/retention tenant=shop retention=50y
POST,PUT /api/v1/admin/tsdb/delete_series match[]=nothing start=START end=END
POST,PUT /api/v1/admin/tsdb/clean_tombstones
POST /api/v1/admin/seal start=START policy=default timeout=20s
POST /api/v1/admin/nodes/drain node=node-1
POST /api/v1/admin/nodes/undrain node=node-1
POST /api/v1/admin/cut
`

// route is a request and what of its answer programs rely on.
type route struct {
	method, path string
	status       int
	// fields are the paths of the answer's JSON fields.
	fields []string
}

// recordRoutes asks the release for all its routes, each also with a bad value for
// each of its parameters: where that is refused, the parameter is read.
func (r release) recordRoutes(t *testing.T) {
	t.Helper()
	p := &process{binary: r.binary, home: filepath.Join(unpack(t, filepath.Join(r.folder, "stopped.tar.zst")), "node-1"), peer: testport.FreeAddress(t)}
	s := startProcesses(t, []*process{p})[0]
	s.awaitHeartbeat(t)
	values := strings.NewReplacer("START", instant(r.today.Add(-day)), "END", instant(r.today.Add(-time.Millisecond)), "SET", fmt.Sprint(s.openSets(t, r.today)[0]))
	var lines []string
	for line := range strings.Lines(strings.TrimSpace(routes)) {
		word := strings.Fields(values.Replace(line))
		methods := strings.Split(word[0], ",")
		for _, method := range methods {
			lines = append(lines, s.try(t, method, withParameters(word[1:], "")).String())
		}
		for _, parameter := range word[2:] {
			name, _, _ := strings.Cut(parameter, "=")
			if bad := s.try(t, methods[0], withParameters(word[1:], name)); bad.status >= http.StatusBadRequest {
				lines = append(lines, bad.String())
			}
		}
	}
	writeLines(t, filepath.Join(r.folder, "routes.txt"), lines)
	p.stop(t, r.today)
}

// withParameters makes a URL of a path and its parameters, of which one may have a
// bad value.
func withParameters(word []string, bad string) string {
	if len(word) == 1 {
		return word[0]
	}
	parameters := url.Values{}
	for _, parameter := range word[1:] {
		name, value, _ := strings.Cut(parameter, "=")
		if name == bad {
			value = "{bad"
		}
		parameters.Set(name, value)
	}
	return word[0] + "?" + parameters.Encode()
}

// awaitHeartbeat waits until the metadata leader has heard of the node and of the
// leaders of all its sets. Before that, answers lack what it would tell.
func (s server) awaitHeartbeat(t *testing.T) {
	t.Helper()
	testwait.For(t, "a heartbeat", func() bool {
		nodes := s.try(t, http.MethodGet, "/api/v1/admin/nodes")
		_, text := s.request(t, "shop", http.MethodGet, "/api/v1/admin/cluster/sets", nil)
		var sets struct {
			Data []struct{ State, Leader string }
		}
		if err := json.Unmarshal(text, &sets); err != nil {
			t.Fatalf("the sets are %s: %v", text, err)
		}
		for _, set := range sets.Data {
			if set.State == "open" && set.Leader == "" {
				return false
			}
		}
		return slices.Contains(nodes.fields, ".data[].free_bytes") && len(sets.Data) > 0
	})
}

// try sends a request and notes what programs rely on.
func (s server) try(t *testing.T, method, path string) route {
	t.Helper()
	status, text := s.request(t, "shop", method, path, nil)
	r := route{method: method, path: path, status: status}
	var answer any
	if json.Unmarshal(text, &answer) == nil { // others are text
		found := map[string]bool{}
		fieldsOf(answer, "", found)
		r.fields = slices.Sorted(maps.Keys(found))
	}
	return r
}

func fieldsOf(x any, path string, found map[string]bool) {
	switch x := x.(type) {
	case map[string]any:
		for name, value := range x {
			found[path+"."+name] = true
			fieldsOf(value, path+"."+name, found)
		}
	case []any:
		for _, value := range x {
			fieldsOf(value, path+"[]", found)
		}
	}
}

// String writes the route as a line of routes.txt.
func (r route) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %d %s", r.method, r.path, r.status, strings.Join(r.fields, " ")))
}

func TestEveryReleasedRouteIsServed(t *testing.T) {
	for _, version := range versions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			folder := filepath.Join("testdata", version)
			at := readExchanges(t, filepath.Join(folder, "stopped.answers")).at
			s := startNodes(t, unpack(t, filepath.Join(folder, "stopped.tar.zst")), at)[0].server()
			s.awaitHeartbeat(t)
			for _, line := range readLines(t, filepath.Join(folder, "routes.txt")) {
				var want route
				word := strings.Fields(line)
				if _, err := fmt.Sscan(strings.Join(word[:3], " "), &want.method, &want.path, &want.status); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
				got := s.try(t, want.method, want.path)
				if got.status != want.status {
					t.Errorf("%s %s answers %d, not %d", want.method, want.path, got.status, want.status)
				}
				for _, field := range word[3:] {
					if !slices.Contains(got.fields, field) {
						t.Errorf("the answer to %s %s lacks %s", want.method, want.path, field)
					}
				}
			}
		})
	}
}
