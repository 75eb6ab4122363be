//go:build faults

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/prompb"
)

const (
	// Each connection of a herd has herdRequests requests of herdSamples samples. That is enough,
	// because faultSettings make the nodes flush all the time.
	herdConnections, herdRequests, herdSamples = 800, 3, 400
	// herdSeries are few, because they stay in today's sets for the rest of the run.
	herdSeries = 8000
	herdTenant = "herd"
)

// herdFaults lists the ways in which many senders deliver their backlogs at once.
func herdFaults() []fault {
	return []fault{
		{"herd", "in order, like Prometheus", func(r *trial) { r.endureHerd(1) }},
		{"herd", "out of order, like vmagent", func(r *trial) { r.endureHerd(40) }},
	}
}

// endureHerd sends backlogs, of which so many connections share the same series. All samples must
// arrive, current writes and queries must go on, and no leader may be lost.
func (r *trial) endureHerd(sharing int) {
	until := time.Now().Add(-20 * time.Minute)
	senders := make([]herdSender, herdConnections)
	for i := range senders {
		s := r.nodes[i%len(r.nodes)]
		senders[i] = herdSender{s, r.connect(s), r.newBacklog(i, sharing, until)}
	}
	r.awaitProbes(r.nodes...)
	before := r.countElections()

	stop := observe(r.t.Context(), r.nodes, r.nodes[0], time.Now())
	err := r.deliverAll(senders)
	seen := stop()
	r.record("probes.txt", fmt.Sprintf("%s herd\n%v", clockTime(seen.began), seen))
	r.note("the herd took %v; the longest gaps: %v", seen.since(time.Now()), r.gaps.add("herd", seen))
	r.expectRunning(r.nodes...)
	err = errors.Join(err, seen.gapsOver(maxLeaderGap))
	r.expect(err == nil, "herd: %v", err)
	err = r.poll(time.Second, func() error { return r.countElections().onlyHandoversSince(before) }) // one may be under way
	r.expect(err == nil, "herd: %v", err)

	query := url.Values{"query": {"sum(count_over_time(backlog[10s]))"}, "time": {until.Format(time.RFC3339Nano)}}
	_, text := sendAs(r.t.Context(), http.MethodGet, r.nodes[0].url("/api/v1/query?"+query.Encode()), herdTenant, nil)
	const sent = herdConnections * herdRequests * herdSamples
	r.expect(strings.Contains(text, fmt.Sprintf(`"%d"]`, sent)), "%d samples of the herd were acknowledged, but their count is %s", sent, text)
	r.await("the deletion of the backlogs", func() error { // or every later checksum and restore would read them
		status, text := sendAs(r.t.Context(), http.MethodPost, r.nodes[0].url("/api/v1/admin/tsdb/delete_series?match[]=backlog"), herdTenant, nil)
		if status/100 != 2 {
			return fmt.Errorf("%d %s", status, text)
		}
		return nil
	})
}

// herdSender is one connection of a herd.
type herdSender struct {
	to      *server
	client  *http.Client
	backlog [][]byte
}

// connect returns a client with an open connection of its own. Hundreds of TLS handshakes at once
// would starve the probes, which run in the same process.
func (r *trial) connect(s *server) *http.Client {
	client := &http.Client{Transport: &http.Transport{}, Timeout: 30 * time.Second}
	status, text := sendBy(r.t.Context(), client, http.MethodGet, s.url("/-/healthy"), herdTenant, nil)
	r.expect(status == http.StatusOK, "%s takes no further connection: %d %s", s.name(), status, text)
	return client
}

// newBacklog returns the requests of one connection. Those that share series take turns with the
// scrapes. These are a millisecond apart, so that the backlogs of two herds never overlap.
func (r *trial) newBacklog(connection, sharing int, until time.Time) (requests [][]byte) {
	width := herdSeries / herdConnections * sharing
	scrapes := herdSamples / width
	for request := range herdRequests {
		first := until.Add(-time.Second).UnixMilli() + int64((request*sharing+connection%sharing)*scrapes)
		series := make([]prompb.TimeSeries, width)
		for i := range series {
			series[i].Labels = []prompb.Label{{Name: "__name__", Value: "backlog"}, {Name: "i", Value: strconv.Itoa(connection/sharing*width + i)}}
			for scrape := range int64(scrapes) {
				series[i].Samples = append(series[i].Samples, prompb.Sample{Timestamp: first + scrape, Value: 1})
			}
		}
		requests = append(requests, write1(r.t, series...))
	}
	return requests
}

// deliverAll sends all backlogs at once, and returns the first error.
func (r *trial) deliverAll(senders []herdSender) error {
	limited, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	ctx, fail := context.WithCancelCause(limited)
	defer fail(nil)
	var sending sync.WaitGroup
	for _, sender := range senders {
		sending.Go(func() {
			if err := sender.deliver(ctx); err != nil {
				fail(err)
			}
		})
	}
	sending.Wait()
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("the backlogs have not arrived: %w", err)
	}
	return nil
}

// deliver sends the backlog, and closes the connection. Like Prometheus by default, it retries
// after a 5xx or without an answer, and would drop the samples after any other status.
func (h herdSender) deliver(ctx context.Context) error {
	defer h.client.CloseIdleConnections()
	requests := h.backlog
	for len(requests) > 0 && ctx.Err() == nil {
		status, text := sendBy(ctx, h.client, http.MethodPost, h.to.url("/api/v1/write"), herdTenant, requests[0])
		switch status / 100 {
		case 2:
			requests = requests[1:]
		case 0, 5:
			pause(ctx, time.Second)
		default:
			return fmt.Errorf("%s answers %d %s", h.to.name(), status, text)
		}
	}
	return ctx.Err()
}

// elections is how often the open sets have changed their leaders.
type elections struct {
	terms map[uint64]int // by set
	// handovers went to a preferred leader. They may be due at any time after an earlier fault.
	handovers int
}

func (r *trial) countElections() elections {
	e := elections{terms: map[uint64]int{}}
	for _, s := range r.nodes {
		handovers, err := s.metric(r.t, "quorate_node_leader_handovers_total")
		r.must(err)
		e.handovers += int(handovers)
	}
	var replicas []listedReplica
	r.must(r.nodes[0].adminData(r.t, "replicas", &replicas))
	for _, l := range replicas {
		if l.Leader {
			e.terms[l.Set] = l.Term
		}
	}
	return e
}

func (e elections) onlyHandoversSince(before elections) error {
	changes := 0
	for set, term := range before.terms {
		changes += max(0, e.terms[set]-term) // a set that was sealed has no term
	}
	if planned := e.handovers - before.handovers; changes > planned {
		return fmt.Errorf("the terms of the sets went from %v to %v, with %d handovers", before.terms, e.terms, planned)
	}
	return nil
}
