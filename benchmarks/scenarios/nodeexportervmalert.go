package main

import (
	"context"
	_ "embed"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

//go:embed nodeexporterrules.yaml
var hostRules string

// vmalert evaluates the alerts on one system. Its queries pass a proxy, which times all systems alike.
type vmalert struct {
	*server
	proxy *httptest.Server

	mu     sync.Mutex
	took   []time.Duration // from the request to the last byte of the answer
	failed int
}

func startVmalert(ctx context.Context, l *lab, binary string, e entrant, interval time.Duration) (*vmalert, error) {
	target, err := url.Parse(e.reads.http)
	if err != nil {
		return nil, err
	}
	listen, rules := e.lab.address(0, vmalertPort), filepath.Join(l.dir, "rules-"+target.Port()+".yaml")
	if err := writeConfig(rules, hostRules); err != nil {
		return nil, err
	}
	a := &vmalert{server: &server{name: "vmalert", http: "http://" + listen}}
	a.proxy = httptest.NewServer(a.timingProxy(target))
	d := &deployment{lab: l, servers: []*server{a.server}}
	err = l.launch(ctx, a.server, binary, "-httpListenAddr="+listen, "-loggerLevel=WARN", "-rule="+rules,
		"-evaluationInterval="+interval.String(), "-datasource.url="+a.proxy.URL, "-notifier.blackhole")
	if err == nil {
		err = d.await(ctx, "/health", "")
	}
	if err != nil {
		a.proxy.Close()
		return nil, err
	}
	return a, nil
}

func (a *vmalert) timingProxy(target *url.URL) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(resp *http.Response) error {
		if resp.StatusCode != http.StatusOK {
			a.countFailure()
		}
		return nil
	}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		a.countFailure()
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		proxy.ServeHTTP(w, r)
		took := time.Since(began)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.took = append(a.took, took)
	})
}

func (a *vmalert) countFailure() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed++
}

// alertReading is what vmalert has asked so far.
type alertReading struct {
	latency                benchmarks.Latency
	queries, failedQueries int
	failedRules            float64
	skipped                float64 // evaluations of the group, because the one before was not over

	// active is the number of alerts that are pending or fire, by the name of their rule.
	active map[string]float64
}

func (a *vmalert) read(ctx context.Context) (alertReading, error) {
	families, err := a.metrics(ctx)
	of := func(name string) float64 { return sum(families["vmalert_"+name]) }
	a.mu.Lock()
	defer a.mu.Unlock()
	return alertReading{
		latency: benchmarks.LatencyOf(a.took), queries: len(a.took), failedQueries: a.failed,
		failedRules: of("execution_errors_total"), skipped: of("iteration_missed_total"),
		active: sumBy("alertname", families["vmalert_alerts_pending"], families["vmalert_alerts_firing"]),
	}, err
}

// close ends the process before the proxy, which waits for open requests. It is idempotent.
func (a *vmalert) close() {
	if a.command != nil {
		a.kill()
	}
	a.proxy.Close()
}
