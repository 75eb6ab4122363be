package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// nodeExporter reproduces the load of VictoriaMetrics' prometheus-benchmark: vmagent scrapes one real
// node_exporter as many targets, and vmalert evaluates alerts over them.
type nodeExporter struct {
	builds
	Systems  []string      `default:"quorate,quorate-3,victoriametrics" help:"The systems."`
	Together bool          `default:"true" negatable:"" help:"Run the systems together behind one vmagent, or else one after the other."`
	Targets  int           `default:"1000" help:"Targets that vmagent scrapes."`
	Interval time.Duration `default:"10s" help:"Time between two scrapes of a target, and between two evaluations of an alert."`
	Churn    time.Duration `default:"10m" help:"Time after which 1 % of the targets, at least one, get a new label."`
	WarmUp   time.Duration `default:"1m" help:"Time of writes before alerts and measurement begin. vmalert asks for the state of 30 s ago."`
	Duration time.Duration `default:"30m" help:"Time that is measured."`

	Exporter string `default:"prometheus-node-exporter" env:"QUORATE_NODE_EXPORTER" placeholder:"FILE" help:"The node_exporter (Debian's, on the PATH)."`
	Vmagent  string `env:"QUORATE_VMAGENT" placeholder:"FILE" help:"A built vmagent (that in --peers)."`
	Vmalert  string `env:"QUORATE_VMALERT" placeholder:"FILE" help:"A built vmalert (that in --peers)."`
}

// The ports of the programs around the systems, above those of a system's first node.
const (
	vmalertPort = clusterPorts - 3 + iota
	exporterPort
	vmagentPort
)

func (n *nodeExporter) run(ctx context.Context, l *lab) error {
	if err := errors.Join(n.validate(), n.provideClients(ctx)); err != nil {
		return err
	}
	targets, err := serveTargets(ctx, l, n.Exporter)
	if err != nil {
		return err
	}
	defer targets.Close()
	size := 1
	if n.Together {
		size = len(n.Systems)
	}
	var failures error
	for names := range slices.Chunk(n.Systems, size) {
		results, err := n.measure(ctx, l.part("", "run"), names, targets.Listener.Addr().String())
		for _, r := range results {
			r.print(l)
			failures = errors.Join(failures, r.failure())
		}
		if err != nil {
			return errors.Join(failures, err)
		}
	}
	return failures
}

func (n *nodeExporter) validate() error {
	switch {
	case len(n.Systems) == 0:
		return errors.New("--systems is empty: want at least one")
	case n.Targets < 1:
		return fmt.Errorf("--targets is %d: want at least 1", n.Targets)
	case n.Interval < time.Second:
		return fmt.Errorf("--interval is %s: want at least 1s, for which the exporter's answer is cached", n.Interval)
	case n.Churn < n.Interval || n.Duration < 2*n.Interval:
		return fmt.Errorf("--churn is %s and --duration %s: want at least one and two intervals of %s", n.Churn, n.Duration, n.Interval)
	}
	_, err := systemsNamed(n.Systems)
	return err
}

// provideClients builds vmagent and vmalert, unless they are given.
func (n *nodeExporter) provideClients(ctx context.Context) (err error) {
	for program, binary := range map[string]*string{"vmagent": &n.Vmagent, "vmalert": &n.Vmalert} {
		if *binary == "" && err == nil {
			*binary, err = system{program: program, build: []string{"vmagent/build.sh", program}}.provide(ctx, n.Tools, n.Peers)
		}
	}
	return err
}

// measure runs some systems behind one vmagent, and closes the lab. It returns results together
// with an error if the samples could not be read back.
func (n *nodeExporter) measure(ctx context.Context, l *lab, names []string, targets string) ([]*hostResult, error) {
	if err := os.MkdirAll(l.dir, 0o700); err != nil {
		return nil, err
	}
	defer l.close()
	all, err := n.startLineup(ctx, l, names)
	if err != nil {
		return nil, err
	}
	defer all.kill()
	agent, err := startVmagent(ctx, l, n.Vmagent, all, newHosts(targets, n.Targets, n.Interval))
	if err != nil {
		return nil, err
	}
	if err := waiting.For(ctx, n.WarmUp); err != nil {
		return nil, err
	}
	var results []*hostResult
	for i, e := range all {
		alerts, err := startVmalert(ctx, l, n.Vmalert, e, n.Interval)
		if err != nil {
			return nil, err
		}
		defer alerts.close()
		results = append(results, &hostResult{entrant: e, agent: agent, queue: queueName(i), alerts: alerts})
	}
	if err := n.load(ctx, agent, results); err != nil {
		return nil, err
	}
	return results, forEach(ctx, results, (*hostResult).readBack)
}

// load measures for the duration. It then stops the scrapes, and waits until the systems have all samples.
func (n *nodeExporter) load(ctx context.Context, agent *vmagent, results []*hostResult) error {
	if err := forEach(ctx, results, (*hostResult).begin); err != nil {
		return err
	}
	began, churned := time.Now(), time.Duration(0)
	for at := n.Interval; at <= n.Duration; at += n.Interval {
		if at-n.Interval >= churned+n.Churn {
			churned += n.Churn
			if err := agent.churn(ctx); err != nil {
				return err
			}
		}
		if err := waiting.For(ctx, time.Until(began.Add(at))); err != nil {
			return err
		}
		if err := forEach(ctx, results, (*hostResult).observe); err != nil {
			return err
		}
	}
	if err := forEach(ctx, results, (*hostResult).end); err != nil {
		return err
	}
	if err := agent.drain(ctx); err != nil {
		return err
	}
	return forEach(ctx, results, (*hostResult).rest)
}

// forEach takes a step for each system, until one fails.
func forEach(ctx context.Context, results []*hostResult, step func(*hostResult, context.Context) error) error {
	for _, r := range results {
		if err := step(r, ctx); err != nil {
			return fmt.Errorf("%s: %w", r.title, err)
		}
	}
	return nil
}
