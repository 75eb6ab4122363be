package reader

import (
	"context"
	"io"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/deleter"
	"github.com/quorate/quorate/internal/cluster/layer"
	"github.com/quorate/quorate/internal/cluster/remoteread"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/cluster/writer"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/resultcache"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// fullMeta is what all parts of a node need of the metadata.
type fullMeta interface {
	Meta
	router.Meta
	replicas.Meta
	writer.Meta
	deleter.Meta
}

// surroundings are what a test may replace while no request runs.
type surroundings struct {
	fullMeta
	nodeproto.Peers
	router.Links
}

// allLinks are links without a fault.
type allLinks struct{}

func (allLinks) Reaches(quorate.NodeID) bool { return true }
func (allLinks) Abandon(quorate.NodeID)      {}

// testNode has the parts that write, read and delete on one node. All follow the Reader's clock.
type testNode struct {
	*Reader
	*writer.Writer
	*deleter.Deleter
	server *remoteread.Server

	t       testing.TB
	live    surroundings
	compact func(context.Context, quorate.ReplicaSetID) error
	// reads has the metrics of the Reader, and writes those of the present Writer and Deleter.
	reads, writes *prometheus.Registry
}

func newEngine(log io.Writer, registry prometheus.Registerer) *layer.Engine {
	return &layer.Engine{
		Workers: workers.New(runtime.GOMAXPROCS(0)), Results: resultcache.New(1<<20, registry),
		Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
}

// newNode makes a node, on the network if there is one.
func (r *rig) newNode(t testing.TB, id quorate.NodeID, networked bool) *testNode {
	t.Helper()
	n := &testNode{
		t: t, live: surroundings{fullMeta: router.ClientMeta{Client: r.client}, Links: allLinks{}}, reads: prometheus.NewPedanticRegistry(),
		compact: func(context.Context, quorate.ReplicaSetID) error { return nil },
	}
	r.registries = append(r.registries, n.reads)
	c := router.Config{Meta: &n.live, Replicas: new(replicas.Registry), Self: id, Links: &n.live, Now: n.clock, Registerer: n.reads}
	if networked {
		c.Peers = &n.live
	}
	n.Reader = New(Config{
		Router: router.New(c), Meta: &n.live, Replicas: c.Replicas, Engine: newEngine(io.MultiWriter(t.Output(), &r.failures), n.reads),
		Now: func() time.Time { return now }, QueryTimeout: testwait.Deadline, Registerer: n.reads,
	})
	n.server = remoteread.NewServer(remoteread.Config{
		Router: n.router, Replicas: n.replicas, Engine: n.engine, MaxBytes: n.MaxRemoteBytes, Registerer: n.reads, SendsDeltas: func() bool { return true },
	})
	if networked && r.network == nil {
		r.network = newNetwork(t)
	}
	n.setWriteTimeout(testwait.Deadline)
	if networked {
		p := r.network.port(id)
		n.live.Peers = p
		for _, part := range []interface{ Register(nodeproto.Handlers) }{n.router, n.Reader, n.Writer, n.Deleter, n.server} {
			part.Register(p)
		}
	}
	t.Cleanup(n.server.Close)
	return n
}

func (n *testNode) clock() time.Time { return n.now() }

// setWriteTimeout gives the node a new Writer and Deleter.
func (n *testNode) setWriteTimeout(timeout time.Duration) {
	n.writes = prometheus.NewPedanticRegistry()
	n.Writer = writer.New(writer.Config{
		Router: n.router, Meta: &n.live, Replicas: n.replicas, Files: n.Reader, Now: n.clock, WriteTimeout: timeout, WarmupInterval: time.Millisecond,
		Workers: n.engine.Workers, Logger: n.engine.Logger, Registerer: n.writes,
	})
	n.t.Cleanup(n.Writer.Close)
	n.Deleter = deleter.New(deleter.Config{
		Router: n.router, Meta: &n.live, Replicas: n.replicas, Index: n.Reader, Timeout: timeout, Registerer: n.writes,
		Compact: func(ctx context.Context, set quorate.ReplicaSetID) error { return n.compact(ctx, set) },
	})
}

// metric returns the value of quorate_router_<name>, of the series with a label's value if one is given.
func (n *testNode) metric(t testing.TB, name string, label ...string) float64 {
	t.Helper()
	families, err := prometheus.Gatherers{n.reads, n.writes}.Gather()
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "quorate_router_"+name && (len(label) == 0 || m.GetLabel()[0].GetValue() == label[0]) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	t.Errorf("there is no metric %s%q: %v", name, label, err)
	return 0
}
