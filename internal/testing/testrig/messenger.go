package testrig

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/raftset"
)

// messenger carries Raft's messages of one node over the network of routers.
type messenger struct {
	port  *Port
	hosts *sync.Map // of *raftset.Host by node

	mu    sync.Mutex
	lanes map[string]chan func()
}

// Send implements raftset.Messenger.
func (m *messenger) Send(to quorate.NodeID, lane uint8, message []byte, timeout time.Duration, done func([]byte, error)) {
	var once sync.Once
	finish := func(answer []byte, err error) { once.Do(func() { done(answer, err) }) }
	timer := time.AfterFunc(timeout, func() { finish(nil, ErrDown) })
	deliver := func() {
		host, ok := m.hosts.Load(to)
		if !ok || m.cut(to) {
			timer.Stop()
			finish(nil, ErrDown)
			return
		}
		host.(*raftset.Host).Deliver(m.port.node, message, func(answer []byte) {
			if !m.cut(to) {
				timer.Stop()
				finish(bytes.Clone(answer), nil)
			}
		})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lanes == nil {
		return // lost, like all that is sent on after close
	}
	key := fmt.Sprint(to, lane)
	queue := m.lanes[key]
	if queue == nil {
		queue = make(chan func(), 10_000)
		m.lanes[key] = queue
		m.port.network.wait.Go(func() {
			for f := range queue {
				f()
			}
		})
	}
	select {
	case queue <- deliver:
	default: // lost
	}
}

func (m *messenger) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.lanes {
		close(l)
	}
	m.lanes = nil
}

// cut tells whether nothing passes between this node and another.
func (m *messenger) cut(to quorate.NodeID) bool {
	n := m.port.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return m.port.down || m.port.silent || n.ports[to] == nil || n.ports[to].down || n.ports[to].silent
}
