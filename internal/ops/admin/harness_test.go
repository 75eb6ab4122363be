package admin_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/node"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) { testserver.Main(m) }

// server is a node of this process, asked over HTTP.
type server struct {
	*node.Node
	testserver.Server

	name string
}

// startNode starts a node and waits until it is ready. It is closed with the test;
// a test that closes it sooner must see that succeed itself.
func startNode(t *testing.T, s config.Config, now func() time.Time) *server {
	t.Helper()
	return startNodes(t, now, s)[0]
}

// startNodes starts nodes at once and waits until all are ready.
func startNodes(t *testing.T, now func() time.Time, settings ...config.Config) []*server {
	t.Helper()
	servers := startUnready(t, now, settings...)
	for _, s := range servers {
		s.AwaitReady(t)
	}
	return servers
}

// startUnready starts nodes at once.
func startUnready(t *testing.T, now func() time.Time, settings ...config.Config) []*server {
	t.Helper()
	return testserver.StartAll(t, settings, func(ctx context.Context, s config.Config) (*server, error) {
		n, err := node.Start(ctx, s, node.Options{
			Version: "test", Registry: prometheus.NewPedanticRegistry(), Now: now,
			Logger: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("node", s.NodeName),
		})
		if err != nil {
			return nil, err
		}
		t.Cleanup(func() { _ = n.Close() })
		return &server{Node: n, Server: testserver.Server{HTTP: n.HTTPAddr(), Admin: n.AdminAddr()}, name: s.NodeName}, nil
	})
}

// get decodes what an endpoint answers.
func get[T any](t *testing.T, s *server, path string) (data T) {
	t.Helper()
	s.Operate(t, http.MethodGet, path, &data)
	return data
}

// post decodes what a change answers.
func post[T any](t *testing.T, s *server, path string) (data T) {
	t.Helper()
	s.Operate(t, http.MethodPost, path, &data)
	return data
}

// awaitVoters waits until so many nodes vote in the metadata group, and returns
// which of the servers leads it.
func awaitVoters(t *testing.T, servers []*server, want int) (leader int) {
	t.Helper()
	testwait.Until(t, "the metadata replicas", func() error {
		voters := 0
		leader = -1
		nodes := get[[]admin.Node](t, servers[0], "nodes")
		for _, n := range nodes {
			if n.Meta == "leader" || n.Meta == "voter" {
				voters++
			}
			for i, s := range servers {
				if n.Meta == "leader" && n.Name == s.name {
					leader = i
				}
			}
		}
		if voters != want || leader < 0 {
			return fmt.Errorf("want %d voters and a leader: %+v", want, nodes)
		}
		return nil
	})
	return leader
}
