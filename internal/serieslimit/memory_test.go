package serieslimit

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/waiting"
)

// pair is a leader without a limit and a follower with 1 GiB. Both have set 1.
type pair struct {
	mu    sync.Mutex
	index int64 // of the leader's replica; the follower's is behind and empty
	down  bool  // the follower
}

func follower() quorate.NodeID { return quorate.NodeID{Name: "follower"} }

func (p *pair) set(index int64, down bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index, p.down = index, down
}

func (p *pair) Usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Usage{Sets: map[quorate.ReplicaSetID]Footprint{1: {IndexBytes: p.index}}}
}

func (p *pair) Ask(ctx context.Context, _ quorate.NodeID) (Usage, error) {
	p.mu.Lock()
	down := p.down
	p.mu.Unlock()
	if down {
		<-ctx.Done()
		return Usage{}, errors.New("no answer")
	}
	return Usage{Limit: 1 << 30}, nil
}

func (*pair) Set(quorate.ReplicaSetID) ([]quorate.NodeID, Age) {
	return []quorate.NodeID{{Name: "leader"}, follower()}, Current
}

func (*pair) NotBefore(_ context.Context, _ quorate.ReplicaSetID, _ quorate.TenantID, series [][]byte) (fresh []int, _ error) {
	for i, labels := range series {
		if string(labels) != "yesterday" {
			fresh = append(fresh, i)
		}
	}
	return fresh, nil
}

func (*pair) Largest(quorate.NodeID) string { return "tenant a" }

// emptyShard knows no series.
type emptyShard struct{ Shard }

func (emptyShard) Unknown(_ quorate.TenantID, definitions [][]byte) (unknown []int) {
	for i := range definitions {
		unknown = append(unknown, i)
	}
	return unknown
}

func TestProtocol38AFollowerCountsWhileItIsBehindOrDown(t *testing.T) {
	half := SeriesShare(1<<30) / 2
	synctest.Test(t, func(t *testing.T) {
		p := new(pair)
		m := NewMemory(quorate.NodeID{Name: "leader"}, p)
		defer m.close()
		for _, step := range []struct {
			index        int64
			down         bool
			series       string
			written, fit bool
		}{
			{index: half - 1, series: "new", written: true, fit: true},
			{index: half - 1, series: "new", fit: true}, // it stays under way
			{index: half - 1, series: "new"},
			{index: half, down: true, series: "new"},
			{index: half, down: true, series: "yesterday", written: true, fit: true},
			{index: ceiling(1 << 30), down: true, series: "yesterday"},
			{index: 0, down: true, series: "new", fit: true},
		} {
			p.set(step.index, step.down)
			_ = waiting.For(t.Context(), time.Minute) // the last answer is old
			a, err := m.admit(t.Context(), 1, emptyShard{}, 1, [][]byte{[]byte(step.series)})
			if err != nil || (a.Excess == nil) != step.fit || !step.fit && !strings.Contains(a.NoMemory, "node follower") {
				t.Fatalf("%+v: %+v, %v", step, a, err)
			}
			if step.written {
				a.Done(true)
			}
		}
	})
}
