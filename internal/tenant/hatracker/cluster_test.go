package hatracker_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/hatracker"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/metatest"
)

// cluster is a cluster in virtual time: nodes that follow the metadata and send
// heartbeats, and a metadata leader with its controller. It runs in a synctest bubble.
type cluster struct {
	t      *testing.T
	leader *metatest.Leader
	nodes  []*node
	store  *store

	mu             sync.Mutex // guards what follows, and the nodes' fields
	random         *rand.Rand
	beats          *metasvc.Heartbeats
	stopController func()
}

func newCluster(t *testing.T, seed uint64, nodes int) *cluster {
	t.Helper()
	c := &cluster{t: t, leader: metatest.NewCluster(t), random: rand.New(rand.NewPCG(seed, 1)), stopController: func() {}}
	c.leader.Must(t, metasvc.ActivateFormat{Format: quorate.NewestFormat, Term: 1}, metasvc.CreateTenant{Name: "acme", Policy: 1})
	c.store = &store{t: t, at: make(map[int64]string), filled: make(map[int64]bool), others: make(map[string][]int64)}
	c.changeLeader()
	for i := range nodes {
		name := string(rune('1' + i))
		if i > 0 {
			c.leader.Must(t, metasvc.AdmitNode{Node: metatest.NodeSpec("n"+name, "a")})
		}
		n := &node{cluster: c, id: metatest.Node("n"+name, 1)}
		c.nodes = append(c.nodes, n)
		n.start()
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.stop()
		}
		c.stopController()
	})
	return c
}

// changeLeader makes another process lead the metadata group, in a new term. It knows no
// heartbeats.
func (c *cluster) changeLeader() {
	c.stopController()
	c.leader.Set(func(l *metatest.Leader) { l.Term++ })
	beats := new(metasvc.Heartbeats)
	controller, err := metasvc.NewController(metasvc.ControllerConfig{
		StateMachine: c.leader.Machine, Leader: c.leader, Leadership: c.leader.Leadership, Cluster: metatest.Cluster,
		Node: metatest.NodeSpec("n1", "a"), Heartbeats: beats.List,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.leader.Set(func(l *metatest.Leader) { l.Decider = controller })
	c.mu.Lock()
	c.beats = beats
	c.mu.Unlock()
	c.stopController = c.run(func(ctx context.Context) { _ = controller.Run(ctx) })
}

func (c *cluster) heartbeats() *metasvc.Heartbeats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.beats
}

// delay waits for up to most, as a network or a disk does.
func (c *cluster) delay(most time.Duration) {
	<-time.NewTimer(time.Duration(c.pick(int(most)))).C
}

// pick returns a random number below n.
func (c *cluster) pick(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

// run runs f in the background until stop is called.
func (c *cluster) run(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(c.t.Context()))
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// node is a node with its own map. It is also its own way to the leader.
type node struct {
	*cluster

	id        quorate.NodeID
	cut       atomic.Bool // from the leader
	machine   *metasvc.StateMachine
	client    *metasvc.Client
	elections *hatracker.Elections
	stop      func()
}

func (n *node) start() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.machine = metasvc.NewStateMachine(metasvc.StateMachineConfig{})
	var err error
	if n.client, err = metasvc.OpenClient(n.t.Context(), metasvc.ClientConfig{StateMachine: n.machine, Leader: n}); err != nil {
		n.t.Fatal(err)
	}
	if n.elections, err = hatracker.New(hatracker.Config{Metadata: n.client, Querier: n.store.querier}); err != nil {
		n.t.Fatal(err)
	}
	follow, beat, audit := n.run(n.follow), n.run(n.beat), n.run(n.elections.Run)
	n.stop = func() {
		audit()
		follow()
		beat()
		if err := n.client.Close(); err != nil {
			n.t.Error(err)
		}
	}
}

func (n *node) restart() {
	n.stop()
	n.start()
}

// follow feeds the node's state machine, a little late.
func (n *node) follow(ctx context.Context) {
	watch := n.leader.Machine.Watch(0)
	for {
		batch, err := watch.Next(ctx)
		if err != nil {
			return
		}
		for n.delay(2 * time.Second); n.cut.Load(); n.delay(time.Second) {
			if ctx.Err() != nil {
				return
			}
		}
		if err := n.machine.Follow(batch); err != nil {
			n.t.Error(err)
			return
		}
	}
}

func (n *node) beat(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		beat := n.elections.Report(metasvc.Heartbeat{
			Node: n.id, Clock: time.Now(), MapVersion: n.client.Map().Version, Formats: quorate.SupportedFormats(),
		})
		n.delay(200 * time.Millisecond)
		if beats := n.heartbeats(); !n.cut.Load() {
			sent, err := metasvc.DecodeHeartbeat(metasvc.AppendHeartbeat(nil, beat))
			if err != nil {
				n.t.Error(err)
			}
			beats.Record(sent)
			n.elections.Learn(beats.Pairs(sent.WantedPairs))
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Propose implements metasvc.Leader.
func (n *node) Propose(ctx context.Context, command []byte) (any, error) {
	if n.cut.Load() {
		return nil, metatest.ErrNoLeader
	}
	result, err := n.leader.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	return result, n.machine.Await(ctx, n.leader.Machine.LastChange())
}

// ConfirmRead implements metasvc.Leader.
func (n *node) ConfirmRead(ctx context.Context) error {
	if n.cut.Load() {
		return metatest.ErrNoLeader
	}
	n.heartbeats().Confirm(n.id)
	return n.machine.Await(ctx, n.leader.Machine.LastChange())
}

// store is what the cluster stores: for each second, the replica of its sample.
type store struct {
	t  *testing.T
	mu sync.Mutex // guards what follows
	at map[int64]string
	// filled are the samples that a lookup let in. The owner of their period may still send its own.
	filled map[int64]bool
	// others has the sample times of further series, by their canonical labels.
	others map[string][]int64
	// read is the total length of the ranges of all queriers.
	read time.Duration
}

func (s *store) add(t int64, replica string, fills bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if other := s.at[t]; other != "" && other != replica && !fills && !s.filled[t] {
		s.t.Errorf("the sample at %v is stored from %s and from %s", time.UnixMilli(t).UTC(), other, replica)
	}
	s.at[t], s.filled[t] = replica, fills
}

// querier serves the samples as the series up, and the others. It ignores matchers.
func (s *store) querier(_ context.Context, _ quorate.TenantID, mint, maxt int64) (storage.Querier, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.read += time.Duration(maxt-mint) * time.Millisecond
	series := &prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: "up"}}}
	for _, t := range slices.Sorted(maps.Keys(s.at)) {
		if mint <= t && t <= maxt {
			series.Samples = append(series.Samples, prompb.Sample{Timestamp: t})
		}
	}
	all := []*prompb.TimeSeries{series}
	for canonical, times := range s.others {
		other := new(prompb.TimeSeries)
		for it := wire.IterLabels([]byte(canonical)); it.Next(); {
			other.Labels = append(other.Labels, prompb.Label{Name: string(it.Name()), Value: string(it.Value())})
		}
		for _, t := range slices.Compact(slices.Sorted(slices.Values(times))) {
			if mint <= t && t <= maxt {
				other.Samples = append(other.Samples, prompb.Sample{Timestamp: t})
			}
		}
		all = append(all, other)
	}
	return &storage.MockQuerier{SelectMockFunction: func(bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
		return remote.FromQueryResult(false, &prompb.QueryResult{Timeseries: all})
	}}, nil
}

// of returns whose sample is stored at a time.
func (s *store) of(at time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at[at.Truncate(time.Second).UnixMilli()]
}

// longestGap returns the longest time without samples from one instant to another.
func (s *store) longestGap(from, to time.Time) (gap time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := from
	for at := from.Truncate(time.Second); !at.After(to); at = at.Add(time.Second) {
		if s.at[at.UnixMilli()] != "" {
			gap, last = max(gap, at.Sub(last)), at
		}
	}
	return max(gap, to.Sub(last))
}

// prometheus is a server that scrapes and sends batches to any node. It retries a batch after a 503.
type prometheus struct {
	name string
	// slow is by how much its clock is behind.
	slow time.Duration
	off  atomic.Bool
	// only is the number of the node to which it sends, from 1. 0 stands for any.
	only int
	// unsent is true while it scrapes and cannot send.
	unsent atomic.Bool
	// scrapes tells in which seconds of a minute it scrapes. Nil stands for all.
	scrapes []int
	// jump is by how much its clock has been set forward.
	jump atomic.Int64
	// overloaded makes it send one sample in ten seconds. rejected makes the storage reject all.
	overloaded, rejected atomic.Bool
}

const failover = 30 * time.Second

func (p *prometheus) run(c *cluster, s *store) (stop func()) {
	return c.run(func(ctx context.Context) {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		var queue []int64
		batch := 0
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-tick.C:
				if p.off.Load() {
					queue, batch = nil, 0
					continue
				}
				if p.scrapes == nil || slices.Contains(p.scrapes, now.Second()) {
					queue = append(queue, now.Add(time.Duration(p.jump.Load())-p.slow).Truncate(time.Second).UnixMilli())
				}
			}
			if len(queue) == 0 || p.unsent.Load() || p.overloaded.Load() && time.Now().Second()%10 != 0 {
				continue
			}
			if p.overloaded.Load() {
				batch = 1
			} else if batch == 0 {
				batch = min(len(queue), 10)
			}
			if p.send(ctx, c, s, queue[:batch]) {
				queue, batch = queue[batch:], 0
			}
		}
	})
}

func (p *prometheus) send(ctx context.Context, c *cluster, s *store, queue []int64) (done bool) {
	n := c.nodes[c.pick(len(c.nodes))]
	if p.only > 0 {
		n = c.nodes[p.only-1]
	}
	c.mu.Lock()
	elections := n.elections
	c.mu.Unlock()
	r := request(claim("eu", p.name, queue...))
	elections.Decide(ctx, r)
	v := r.Claims[0].Verdict
	if v.Err != nil {
		return quorate.KindOf(v.Err) == quorate.Invalid
	}
	doubts := []haclaim.Doubt{{Claim: &r.Claims[0], Labels: wire.AppendLabel(nil, "__name__", "up")}}
	if doubts[0].Times = slices.DeleteFunc(slices.Clone(queue), func(at int64) bool { return fate(v, at) != haclaim.LookUp }); len(doubts[0].Times) > 0 {
		if err := elections.LookUp(ctx, r, doubts); err != nil {
			c.t.Error(err)
		}
	}
	c.delay(500 * time.Millisecond) // the write is under way
	if p.rejected.Load() {
		return true
	}
	for _, at := range queue {
		if fills := slices.Contains(doubts[0].Times, at); fills || fate(v, at) == haclaim.Store {
			s.add(at, p.name, fills)
		}
	}
	if v.Stored != nil {
		v.Stored()
	}
	return true
}

// claim is what the write handler makes of one series.
func claim(cluster, replica string, times ...int64) haclaim.Claim {
	c := haclaim.Claim{Cluster: cluster, Replica: replica, Series: 1, Oldest: slices.Min(times), Newest: haclaim.None, Early: haclaim.None}
	for _, t := range times {
		if t > time.Now().Add(failover).UnixMilli() {
			c.Early = max(c.Early, t)
		} else {
			c.Newest = max(c.Newest, t)
		}
	}
	return c
}

func request(claims ...haclaim.Claim) *haclaim.Request {
	return &haclaim.Request{Tenant: 1, Claims: claims, Options: limits.Pairs{ClusterLabel: "cluster", ReplicaLabel: "__replica__", Failover: model.Duration(failover)}}
}

func fate(v haclaim.Verdict, t int64) haclaim.Fate {
	if v.Fate == nil {
		return haclaim.Store
	}
	return v.Fate(t)
}

// pass lets time pass.
func pass(d time.Duration) {
	<-time.NewTimer(d).C
	synctest.Wait()
}
