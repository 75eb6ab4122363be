package hatracker

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/metasvc"
)

const (
	// droppedWithin is the part of the failover time for which the elected replica may be
	// silent until the samples of others are no longer dropped.
	droppedWithin = 3
	// maxAhead limits how far ahead of the clock an elected replica's newest sample counts.
	// Otherwise one sample of the far future would delay the next replica until then.
	maxAhead = time.Minute
	// proposeEvery is the shortest pause between two proposals for a group.
	proposeEvery = time.Second
	// proposeTimeout limits how long a request waits for the answer to a proposal.
	proposeTimeout = 2 * time.Second
	// retryAfter is when a sender should send deferred samples again. An election takes
	// about as long.
	retryAfter = 2 * time.Second
	// longAgo is how far back the clock of Elections reaches.
	longAgo = 24 * time.Hour
)

// Metadata gives access to the elections. *metasvc.Client implements it.
type Metadata interface {
	// Map returns the newest map. It is never nil.
	Map() *metasvc.Map
	// MapCurrent reports whether the map lease holds.
	MapCurrent() bool
	// Elect proposes a replica, and returns when Map has the result.
	Elect(ctx context.Context, command metasvc.Elect) (metasvc.ElectionResult, error)
}

// Config configures Elections.
type Config struct {
	Metadata Metadata
	// Now is the clock. Its readings must include monotonic time. Nil means time.Now.
	Now func() time.Time
	// Logger receives the log. Nil discards it.
	Logger *slog.Logger
	// Registerer receives the metrics. If it is nil, they are not registered.
	Registerer prometheus.Registerer
}

// Replica identifies a Prometheus server among those with the same series.
type Replica struct {
	Tenant quorate.TenantID
	// Group is the value of the cluster label.
	Group string
	// Name is the value of the replica label.
	Name string
	// Failover is how long the elected replica must be silent before another one is
	// elected. It is at least limits.MinFailover.
	Failover time.Duration
	// MaxGroups is the maximum number of groups of the tenant. 0 means no limit.
	MaxGroups int
}

// Elections tells whose samples are stored. It is safe for concurrent use.
type Elections struct {
	meta    Metadata
	now     func() time.Time
	started time.Time
	lease   lease
	logger  *slog.Logger
	metrics *metrics

	// sights has a *sight for each round that matters. Report removes the others.
	sights sync.Map
}

// New returns Elections that have seen no samples yet.
func New(cfg Config) (*Elections, error) {
	e := &Elections{meta: cfg.Metadata, now: cfg.Now, logger: cfg.Logger}
	if e.now == nil {
		e.now = time.Now
	}
	if e.logger == nil {
		e.logger = slog.New(slog.DiscardHandler)
	}
	e.started, e.lease.current = e.now(), cfg.Metadata.MapCurrent
	var err error
	if e.metrics, err = newMetrics(cfg.Registerer); err != nil {
		return nil, fmt.Errorf("metrics of the HA tracker: %w", err)
	}
	return e, nil
}

// clock returns the time since a day before the start.
func (e *Elections) clock(now time.Time) time.Duration { return now.Sub(e.started) + longAgo }

// Turn returns which samples of a replica are stored, by their time in ms. All others are
// dropped, because another replica has the same ones. newest is the time of the newest
// sample of the request. Call it once per request and replica, just before the samples are
// stored.
//
// If the error is of kind Unavailable, the sender must keep the samples and send them
// again, because they may be needed. It is of kind Invalid if a name breaks a rule or the
// tenant has too many groups.
func (e *Elections) Turn(ctx context.Context, r Replica, newest int64) (keeps func(t int64) bool, err error) {
	r.Failover = max(r.Failover, time.Duration(limits.MinFailover))
	for {
		m := e.meta.Map()
		election := m.Election(r.Tenant, r.Group)
		if election == nil {
			if err := e.begin(ctx, r); err != nil {
				return nil, err
			}
			continue
		}
		elected := election.Current().Replica == r.Name
		now := e.now()
		s := e.sightOf(election, e.clock(now))
		if elected {
			s.receive(e.clock(now), min(newest, now.Add(maxAhead).UnixMilli()))
			// The order matters (PROTOCOL 28). If the map has no later election after the
			// samples were noted, the report under such a map will contain them.
			if next := e.meta.Map(); next != m && next.Election(r.Tenant, r.Group) != election {
				continue
			}
		}
		switch {
		case !e.lease.holds(now):
			return nil, e.deferred("cluster %q: this node does not reach the metadata leader, which may have elected another replica than %q", r.Group, election.Current().Replica)
		case !election.Settled(newest):
			return nil, e.deferred("cluster %q: replica %q is being elected", r.Group, election.Current().Replica)
		case !elected && newest >= election.Current().From:
			if err := e.standBy(ctx, r, election, s); err != nil {
				return nil, err
			}
		}
		if len(election.Turns) == 1 {
			return always(elected), nil
		}
		return func(t int64) bool { return election.Stores(r.Name, t) }, nil
	}
}

// always returns a function without a closure, for groups that never had a failover.
func always(keeps bool) func(int64) bool {
	if keeps {
		return func(int64) bool { return true }
	}
	return func(int64) bool { return false }
}

// deferred returns the error for samples that the sender must keep.
func (e *Elections) deferred(format string, args ...any) error {
	e.metrics.deferred.Inc()
	return &quorate.Error{Kind: quorate.Unavailable, Err: fmt.Errorf(format, args...), RetryAfter: retryAfter}
}

func (e *Elections) sightOf(election *metasvc.Election, now time.Duration) *sight {
	key := round{election.ID, election.Round}
	if s, ok := e.sights.Load(key); ok {
		return s.(*sight)
	}
	s, _ := e.sights.LoadOrStore(key, newSight(election, now))
	return s.(*sight)
}

// begin elects the first replica of a group, unless another node has done so.
func (e *Elections) begin(ctx context.Context, r Replica) error {
	command := e.command(r)
	if err := e.meta.Map().CheckElect(command); err != nil {
		return err
	}
	return e.elect(ctx, command)
}

// standBy returns nil if the samples of a replica that is not elected can be dropped. If
// the elected one is silent, they may be needed, so it returns an error. After the failover
// time, it proposes the replica.
func (e *Elections) standBy(ctx context.Context, r Replica, election *metasvc.Election, s *sight) error {
	s.wanted.Store(true)
	now := e.clock(e.now())
	silent, known := s.silence(now)
	if known && silent <= r.Failover/droppedWithin {
		return nil
	}
	last := s.proposed.Load()
	if silent >= r.Failover && now-time.Duration(last) >= proposeEvery && s.proposed.CompareAndSwap(last, int64(now)) {
		command := e.command(r)
		command.Round = election.Round
		if err := e.elect(ctx, command); err != nil {
			return err
		}
	}
	return e.deferred("cluster %q: replica %q is silent, and replica %q may take over", r.Group, election.Current().Replica, r.Name)
}

func (e *Elections) command(r Replica) metasvc.Elect {
	return metasvc.Elect{Tenant: r.Tenant, Group: r.Group, Replica: r.Name, MaxGroups: r.MaxGroups, Now: e.now().UnixMilli(), Failover: r.Failover}
}

func (e *Elections) elect(ctx context.Context, command metasvc.Elect) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	result, err := e.meta.Elect(ctx, command)
	if quorate.KindOf(err) == quorate.Unavailable && err != nil {
		return e.deferred("%w", err)
	}
	if err != nil {
		return err
	}
	if result.Elected {
		e.metrics.elections.Inc()
		e.logger.Info("replica elected", "tenant_id", command.Tenant, "cluster", command.Group, "replica", command.Replica)
	}
	return nil
}

// Report adds to a heartbeat what this node has received of elected replicas. The
// heartbeat's MapVersion must already be set: the leader relies on that order.
func (e *Elections) Report(beat metasvc.Heartbeat) metasvc.Heartbeat {
	now := e.clock(e.now())
	beat.Watched = now - longAgo
	e.sights.Range(func(k, v any) bool {
		key, s := k.(round), v.(*sight)
		// A sight may be younger than any map that was read before Range came to it.
		if !matters(e.meta.Map().Election(s.tenant, s.group), key) {
			e.sights.Delete(key)
			return true
		}
		p := metasvc.PairBeat{Election: key.election, Round: key.number}
		if s.wanted.Swap(false) {
			beat.WantedPairs = append(beat.WantedPairs, p)
		}
		if received := s.received.Load(); received != 0 {
			p.Age, p.Newest = now-time.Duration(received), s.newest.Load()
			beat.Pairs = append(beat.Pairs, p)
		}
		return true
	})
	slices.SortFunc(beat.Pairs, metasvc.PairBeat.Compare)
	return beat
}

// matters reports whether anybody needs to know about a round: the current one, and the
// one before while the current one is pending.
func matters(e *metasvc.Election, r round) bool {
	return e != nil && e.ID == r.election && (r.number >= e.Round || r.number+1 == e.Round && e.Pending)
}

// Learn takes the answer to the WantedPairs of a heartbeat.
func (e *Elections) Learn(known []metasvc.PairBeat) {
	now := e.clock(e.now())
	for _, p := range known {
		if s, ok := e.sights.Load(round{p.Election, p.Round}); ok {
			raise(&s.(*sight).heard, int64(max(1, now-p.Age)))
		}
	}
}
