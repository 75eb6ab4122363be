package hatracker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/metasvc"
)

const (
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
	// Querier reads the stored samples of a tenant.
	Querier func(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error)
	// Now is the clock. Its readings must include monotonic time. Nil means time.Now.
	Now func() time.Time
	// Logger receives the log. Nil discards it.
	Logger *slog.Logger
	// Registerer receives the metrics. If it is nil, they are not registered.
	Registerer prometheus.Registerer
}

// replica is the sender of a request.
type replica struct {
	sender
	timing timing
	// maxGroups is the maximum number of groups of the tenant. 0 means no limit.
	maxGroups int
	// oldest, newest and early are as in haclaim.Claim.
	oldest, newest, early int64
	// connection and forwarded are as in haclaim.Request.
	connection haclaim.Connection
	forwarded  bool

	// companion is the newest sample of the elected replica in the same request, or None. relayed means
	// that the replicas share a queue. Elections.judge sets both.
	companion int64
	relayed   bool
}

// last returns the sample time that the sender has reached. Early samples count only if there
// are no others: beside others, they come from a target's clock and not from the sender's.
func (r *replica) last() int64 { return lastOf(r.newest, r.early) }

func lastOf(newest, early int64) int64 {
	if newest == haclaim.None {
		return early
	}
	return newest
}

// Elections tells whose samples are stored. It is safe for concurrent use.
type Elections struct {
	meta    Metadata
	querier func(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error)
	now     func() time.Time
	started time.Time
	lease   lease
	logger  *slog.Logger
	metrics *metrics

	// sights has a *sight for each round that matters. Report removes the others.
	sights sync.Map
	// relays has a *relay for each ElectionID.
	relays sync.Map
	// homes have sent the metric up, and mixed have shared a request with another home. guests
	// have followed a home. filling have had samples stored outside their own periods. strangers
	// have shared a request with another replica, without being a home.
	homes, mixed, guests, filling, strangers recent
	// watchlists has a *watchlist for each watchKey. audits are those that wait for Run.
	watchlists     sync.Map
	watchlistCount atomic.Int64
	audits         chan *audit
	// warnings has a warning for each TenantID.
	warnings sync.Map
}

// New returns Elections that have seen no samples yet.
func New(cfg Config) (*Elections, error) {
	e := &Elections{meta: cfg.Metadata, querier: cfg.Querier, now: cfg.Now, logger: cfg.Logger, audits: make(chan *audit, maxAudits)}
	if e.now == nil {
		e.now = time.Now
	}
	e.logger = cmp.Or(e.logger, slog.New(slog.DiscardHandler))
	e.started, e.lease.current = e.now(), cfg.Metadata.MapCurrent
	var err error
	if e.metrics, err = newMetrics(cfg.Registerer); err != nil {
		return nil, fmt.Errorf("metrics of the HA tracker: %w", err)
	}
	return e, nil
}

// clock returns the time since a day before the start.
func (e *Elections) clock(now time.Time) time.Duration { return now.Sub(e.started) + longAgo }

// judge returns the verdict on a replica's samples in one request. If the request has several
// replicas, all has their claims.
func (e *Elections) judge(ctx context.Context, r *replica, all map[sender]*haclaim.Claim) haclaim.Verdict {
	for {
		m, now := e.meta.Map(), e.now()
		if err := checkClock(m, r, now); err != nil {
			return haclaim.Verdict{Err: err}
		}
		election := m.Election(r.tenant, r.group)
		if election == nil {
			if err := e.begin(ctx, r); err != nil {
				return haclaim.Verdict{Err: err}
			}
			continue
		}
		current, s := election.Current(), e.sightOf(election, e.clock(now))
		elected := current.Replica == r.name
		r.companion = haclaim.None
		if c := all[sender{r.tenant, r.group, current.Replica}]; c != nil && !elected {
			r.companion = lastOf(c.Newest, c.Early)
		}
		r.relayed = s.relay.observe(e.clock(now), r)
		if elected {
			s.receive(e.clock(now), r)
			// The order matters (PROTOCOL 28). If the map has no later election after the
			// samples were noted, the report under such a map will contain them.
			if next := e.meta.Map(); next != m && next.Election(r.tenant, r.group) != election {
				continue
			}
		}
		var v haclaim.Verdict
		last, early, covered := r.last(), r.newest == haclaim.None, int64(math.MaxInt64)
		switch {
		case !e.lease.holds(now):
			v.Err = e.deferred("cluster %q: this node does not reach the metadata leader, which may have elected another replica than %q", r.group, current.Replica)
		case !election.Settled(max(r.newest, r.early)):
			v.Err = e.deferred("cluster %q: replica %q is being elected", r.group, current.Replica)
		case last == haclaim.None: // there are only exemplars
		case elected:
			v.Stored = func() { s.confirm(e.clock(e.now()), last, early) }
		case last >= current.From:
			covered, v.Err = e.standBy(ctx, r, election, s.compare(e.clock(now), now.UnixMilli(), r))
		}
		if !elected || len(election.Turns) > 1 {
			v.Fate = fates(election, r.name, covered)
		}
		return v
	}
}

// fates judges the samples of a replica. The elected one's are known to be stored from covered on.
func fates(election *metasvc.Election, name string, covered int64) func(int64) haclaim.Fate {
	current := election.Current()
	from, usual := max(covered, current.From), haclaim.Drop
	if current.Replica == name {
		from, usual = current.From, haclaim.Store
	}
	return func(t int64) haclaim.Fate {
		switch {
		case t >= from:
			return usual
		case election.Stores(name, t):
			return haclaim.Store
		}
		return haclaim.LookUp
	}
}

// checkClock rejects a request that is further ahead than any policy accepts. Its sender must
// neither be elected nor wait until that time comes.
func checkClock(m *metasvc.Map, r *replica, now time.Time) error {
	accepts := func(p *metasvc.Policy) bool { return r.early <= now.Add(p.FutureBound).UnixMilli() }
	if r.newest != haclaim.None || slices.ContainsFunc(m.Policies(), accepts) || len(m.Policies()) == 0 {
		return nil
	}
	return quorate.Errorf(quorate.Invalid, "sample time %s is further in the future than buckets.future_bound allows; check the clock of replica %q of cluster %q",
		quorate.FormatTime(r.early), r.name, r.group)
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
	q, _ := e.relays.LoadOrStore(election.ID, &relay{tenant: election.Tenant, group: election.Group})
	s, _ := e.sights.LoadOrStore(key, newSight(election, q.(*relay), e.started, now))
	return s.(*sight)
}

// begin elects the first replica of a group, unless another node has done so.
func (e *Elections) begin(ctx context.Context, r *replica) error {
	command := e.command(r)
	if err := e.meta.Map().CheckElect(command); err != nil {
		return err
	}
	return e.elect(ctx, command)
}

// standBy returns from which time on the samples of a replica that is not elected can be dropped.
// It returns an error if they may be needed, and proposes the replica when that is due.
func (e *Elections) standBy(ctx context.Context, r *replica, election *metasvc.Election, s standing) (int64, error) {
	if s.accepted {
		return s.start, nil
	}
	if s.propose {
		command := e.command(r)
		command.Round, command.From, command.Failover = election.Round, s.from, s.silence
		if err := e.elect(ctx, command); err != nil {
			return 0, err
		}
	}
	return 0, e.deferred("cluster %q, replica %q: the elected replica %q has not reached %s yet, so %w",
		r.group, r.name, election.Current().Replica, quorate.FormatTime(r.last()), haclaim.ErrStandby)
}

func (e *Elections) command(r *replica) metasvc.Elect {
	return metasvc.Elect{Tenant: r.tenant, Group: r.group, Replica: r.name, MaxGroups: r.maxGroups, Now: e.now().UnixMilli(), Failover: time.Duration(r.timing)}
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

// Report adds to a heartbeat what this node has stored of elected replicas. The
// heartbeat's MapVersion must already be set: the leader relies on that order.
func (e *Elections) Report(beat metasvc.Heartbeat) metasvc.Heartbeat {
	now := e.clock(e.now())
	beat.Watched = now - longAgo
	for _, r := range []*recent{&e.homes, &e.mixed, &e.guests, &e.filling, &e.strangers} {
		r.expire(e.now())
	}
	e.sights.Range(func(k, v any) bool {
		key, s := k.(round), v.(*sight)
		// A sight may be younger than any map that was read before Range came to it.
		if !matters(e.meta.Map().Election(s.tenant, s.group), key) {
			e.sights.Delete(key)
			return true
		}
		p, has, wants := s.report(now, key)
		if wants {
			beat.WantedPairs = append(beat.WantedPairs, metasvc.PairBeat{Election: key.election, Round: key.number})
		}
		if has {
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
			s.(*sight).learn(now, p)
		}
	}
}
