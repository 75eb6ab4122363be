package hatracker_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/wire"
)

// queue is a relay for the servers a and b. It keeps the order of their scrapes, and repeats a
// request after a 503.
type queue struct {
	// The servers scrape every interval seconds, half of it apart. The clock of b is ahead by skew.
	interval int
	skew     time.Duration
	// batch is the number of scrapes in a request. spread sends the requests to three nodes in turn.
	batch  int
	spread bool
	// connection and forwarded are the signs of a relay that its requests have.
	connection string
	forwarded  bool

	cluster *cluster
	dead    string // the server that does not scrape
	down    bool   // the relay sends nothing
	second  int
	sent    int
	scrapes []haclaim.Claim
}

// run lets time pass, and returns for how long the queue was held up in all.
func (q *queue) run(d time.Duration) (stalled time.Duration) {
	for range d / time.Second {
		if q.second%q.interval == 0 && q.dead != "a" {
			q.scrapes = append(q.scrapes, claim("eu", "a", time.Now().Truncate(time.Second).UnixMilli()))
		}
		if q.second%q.interval == q.interval/2 && q.dead != "b" {
			q.scrapes = append(q.scrapes, claim("eu", "b", time.Now().Add(q.skew).Truncate(time.Second).UnixMilli()))
		}
		n := max(1, q.batch)
		if q.dead != "" {
			n = 1
		}
		for ; !q.down && len(q.scrapes) >= n; q.scrapes = q.scrapes[n:] {
			if !q.send(q.scrapes[:n]) {
				stalled += time.Second
				break
			}
		}
		q.second++
		pass(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	}
	return stalled
}

func (q *queue) send(scrapes []haclaim.Claim) (done bool) {
	c, r := q.cluster, request(slices.Clone(scrapes)...)
	e := c.nodes[q.sent%len(c.nodes)].elections
	q.sent++
	r.Connection.Address, r.Forwarded, done = q.connection, q.forwarded, true
	decide(c.t, e, r)
	for _, one := range r.Claims {
		switch f := fate(one.Verdict, one.Oldest); {
		case one.Verdict.Err != nil:
			done = false
		case f == haclaim.Store:
			c.store.add(one.Oldest, one.Replica, false)
		case f == haclaim.LookUp:
			doubts := []haclaim.Doubt{{Claim: &one, Labels: wire.AppendLabel(nil, "__name__", "up"), Times: []int64{one.Oldest}}}
			require.NoError(c.t, e.LookUp(c.t.Context(), r, doubts))
			if len(doubts[0].Times) > 0 {
				c.store.add(one.Oldest, one.Replica, true)
			}
		}
	}
	return done
}

func (q *queue) play(t *testing.T, name string, story func(*testing.T, scene)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			nodes := 1
			if q.spread {
				nodes = 3
			}
			q.cluster = newCluster(t, 1, nodes)
			pass(failover)
			story(t, scene{cluster: q.cluster})
		})
	})
}

// election is the longest time that an election holds a queue up.
const election = 10 * time.Second

func TestProtocol28ARelayKeepsUpThroughAFailover(t *testing.T) {
	for name, kind := range map[string]queue{
		"one connection": {connection: "relay:1"},
		"one request":    {batch: 2},
		"a forwarder":    {forwarded: true},
		"to any node":    {connection: "relay:1", spread: true},
	} {
		for interval, lost := range map[int]time.Duration{10: failover, 60: failover * 5 / 2} {
			q := kind
			q.interval = interval
			q.play(t, fmt.Sprint(name, " every ", interval), func(t *testing.T, s scene) {
				start, learning := time.Now(), time.Duration(0)
				if q.spread {
					learning = 2 * election
				}
				require.LessOrEqual(t, q.run(4*time.Minute), learning)
				require.EqualValues(t, 1, s.rounds())
				q.dead = "a"
				require.LessOrEqual(t, q.run(3*time.Minute), election)
				q.dead = ""
				require.LessOrEqual(t, q.run(2*time.Minute), learning)
				require.EqualValues(t, 2, s.rounds())
				require.LessOrEqual(t, s.store.longestGap(start, time.Now()), lost+time.Duration(interval)*time.Second)
				require.LessOrEqual(t, len(s.store.at), 9*60/interval, "one server is stored")
			})
		}
	}
}

func TestARelayWithoutSignsWaitsForOneElection(t *testing.T) {
	for name, q := range map[string]*queue{"one node": {interval: 30}, "any node": {interval: 60, spread: true}} {
		q.play(t, name, func(t *testing.T, s scene) {
			require.LessOrEqual(t, q.run(3*time.Minute), failover*5/2+3*election)
			require.LessOrEqual(t, q.run(20*time.Minute), 20*2*time.Second, "two nodes may not know the relay")
			require.Empty(t, q.scrapes)
			require.EqualValues(t, 2, s.rounds())
		})
	}
}

func TestARelayDeliversItsBacklogAfterARestart(t *testing.T) {
	for name, q := range map[string]*queue{"one connection": {interval: 60, connection: "relay:1"}, "one request": {interval: 60, batch: 2}} {
		q.play(t, name, func(t *testing.T, s scene) {
			start := time.Now()
			q.run(70 * time.Second) // the next scrape is the standby's
			q.down = true
			q.run(5 * time.Minute)
			s.nodes[0].restart()
			q.run(5 * time.Second)
			q.down = false
			require.LessOrEqual(t, q.run(time.Minute), 3*time.Second)
			require.EqualValues(t, 1, s.rounds())
			require.LessOrEqual(t, s.store.longestGap(start, time.Now().Add(-time.Minute)), 62*time.Second)
		})
	}
}

func TestARelayKeepsUpWithWrongClocks(t *testing.T) {
	for _, skew := range []time.Duration{-5 * time.Minute, 28 * time.Second, 5 * time.Minute} {
		q := &queue{interval: 10, connection: "relay:1", skew: skew}
		q.play(t, skew.String(), func(t *testing.T, s scene) {
			require.LessOrEqual(t, q.run(5*time.Minute), election)
			require.LessOrEqual(t, s.rounds(), uint64(2))
		})
	}
}
