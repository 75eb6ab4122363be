package main

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// scaleOut sends the same series to every node of clusters of several sizes, as a balancer would.
type scaleOut struct {
	Series int   `default:"1000000" help:"Series."`
	Nodes  []int `default:"3,9" help:"Nodes of each cluster, which has three replicas."`
}

// nodeCosts are the means over the nodes of a cluster, and the largest memory.
type nodeCosts struct {
	memory, maxMemory, sent float64 // bytes
	cpu                     time.Duration
}

func (s *scaleOut) run(ctx context.Context, l *lab) error {
	l.printf("%d series. The last two columns are a node's mean for each sample of the cluster.\n\n", s.Series)
	l.printf("| nodes | series and routes of a node: MB, mean; largest | the largest, against the first row | bytes to other nodes | CPU: µs |\n|---|---|---|---|---|\n")
	var first float64
	for i, nodes := range s.Nodes {
		c, err := l.startCluster(ctx, nodes)
		if err != nil {
			return err
		}
		before, after, err := s.measure(ctx, c)
		if err != nil {
			return errors.Join(err, c.explain())
		}
		if i == 0 {
			first = after.maxMemory
		}
		samples := float64(scaleOutRounds * s.Series)
		l.printf("| %d | %.1f; %.1f | %.2f | %.1f | %.2f |\n", nodes, mb(after.memory), mb(after.maxMemory), after.maxMemory/first,
			(after.sent-before.sent)/samples, float64((after.cpu-before.cpu).Microseconds())/samples)
		if err := c.stop(); err != nil {
			return err
		}
	}
	return nil
}

// scaleOutRounds is the number of measured rounds.
const scaleOutRounds = 3

// measure sends a round to each node, and then the measured rounds to all, which it reads back.
func (s *scaleOut) measure(ctx context.Context, c *cluster) (before, after nodeCosts, err error) {
	load := benchmarks.WorkloadConfig{Series: s.Series, Rounds: 1, Seed: 1, Start: benchmarks.RecentStart(time.Now(), len(c.nodes)+1, time.Minute)}
	cfg := benchmarks.Config{Live: true, MaxErrors: 1, Server: c.processes()}
	for _, node := range c.nodes {
		cfg.URLs = writeURLs(node)
		if _, err := runLoad(ctx, cfg, load); err != nil {
			return before, after, err
		}
		load.Start = load.Start.Add(time.Minute)
	}
	if before, err = costsOf(ctx, c); err != nil {
		return before, after, err
	}
	load.Rounds, cfg.URLs, cfg.Concurrency, cfg.QueryURL = scaleOutRounds, writeURLs(c.nodes...), len(c.nodes), c.nodes[0].http+"/api/v1/query"
	if _, err := runLoad(ctx, cfg, load); err != nil {
		return before, after, err
	}
	after, err = costsOf(ctx, c)
	return before, after, err
}

func costsOf(ctx context.Context, c *cluster) (costs nodeCosts, err error) {
	nodes := float64(len(c.nodes))
	for _, node := range c.nodes {
		families, err := node.metrics(ctx)
		if err != nil {
			return costs, err
		}
		memory := sum(families["quorate_series_memory_bytes"], "")
		costs.memory, costs.maxMemory = costs.memory+memory/nodes, max(costs.maxMemory, memory)
		// Only the caller counts a call, so both of its directions are bytes that some node has sent.
		costs.sent += (sum(families["quorate_peer_call_bytes_total"], "") + sum(families["quorate_peer_message_bytes_total"], "out")) / nodes
	}
	costs.cpu, err = c.processes().CPU()
	costs.cpu /= time.Duration(len(c.nodes))
	return costs, err
}
