//go:build faults

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
)

const (
	// probeSeries is the size of a probe's write, and of the answer to its query. Both need many large packets.
	probeSeries = 2000
	probeTenant = "probe"
	// probeTimeout is when a probe counts as failed.
	probeTimeout = 5 * time.Second
	// probePause follows a probe that was served, and retryPause any other.
	probePause, retryPause = time.Second, 100 * time.Millisecond
)

// observation is what clients have seen of the nodes during a fault.
type observation struct {
	began time.Time
	nodes map[string]*observedNode // by name
}

type observedNode struct {
	writes, queries timeline
	// allRight has the requests that the node's status answered without a problem.
	allRight []period
}

// observe probes some nodes from a time on. One node has written before. Stop waits for the probes that are under way.
func observe(ctx context.Context, nodes []*server, written *server, began time.Time) (stop func() observation) {
	o := observation{began, map[string]*observedNode{}}
	going, cancel := context.WithCancel(ctx)
	var probing sync.WaitGroup
	for _, s := range nodes {
		n, p := &observedNode{}, probeClient{s.name(), s.url(""), written.name()}
		o.nodes[s.name()] = n
		probing.Go(func() { n.writes = p.repeat(ctx, going, began, p.write) })
		probing.Go(func() { n.queries = p.repeat(ctx, going, began, p.query) })
		probing.Go(func() {
			for ; going.Err() == nil; pause(going, statusEvery) {
				if asked := time.Now(); p.saysAllRight(going) {
					n.allRight = append(n.allRight, period{asked, time.Now()})
				}
			}
		})
	}
	return func() observation {
		cancel()
		probing.Wait()
		return o
	}
}

// awaitProbes has each of some nodes store its series, so that later probes can query them.
func (r *trial) awaitProbes(nodes ...*server) {
	for _, s := range nodes {
		r.await(s.name()+" to take a probe", func() error { return probeClient{name: s.name(), base: s.url("")}.write(r.t.Context()) })
	}
}

// probeClient is a client of one node.
type probeClient struct {
	name, base string
	queried    string // the node whose series it asks for
}

// repeat probes the node as long as going lasts. The first probe counts from the fault's start.
func (p probeClient) repeat(ctx, going context.Context, from time.Time, send func(context.Context) error) (l timeline) {
	for ; going.Err() == nil; from = time.Now() {
		result, err := p.try(ctx, send)
		l = append(l, probed{period{from, time.Now()}, result, fmt.Sprint(err)})
		if result == served {
			pause(going, probePause)
		} else {
			pause(going, retryPause)
		}
	}
	return l
}

func (p probeClient) try(ctx context.Context, send func(context.Context) error) (probeResult, error) {
	if err := p.ready(ctx); err != nil {
		return unready, err
	}
	failure := send(ctx)
	if failure == nil {
		return served, nil
	}
	if err := p.ready(ctx); err != nil {
		return unready, errors.Join(failure, err)
	}
	return failed, failure
}

// call returns the answer to a request, or an error unless that is a 2xx in time.
func (p probeClient) call(ctx context.Context, method, path string, body []byte) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	status, text := sendAs(ctx, method, p.base+path, probeTenant, body)
	if status/100 != 2 {
		return "", fmt.Errorf("%d %.300s", status, strings.TrimSpace(text))
	}
	return text, nil
}

func (p probeClient) ready(ctx context.Context) error {
	_, err := p.call(ctx, http.MethodGet, "/-/ready", nil)
	return err
}

func (p probeClient) write(ctx context.Context) error {
	body, err := p.newSamples()
	if err != nil {
		return err
	}
	return p.send(ctx, body)
}

// newSamples returns a request with a sample of each of the node's own series. Random values keep it large.
func (p probeClient) newSamples() ([]byte, error) {
	message, now := prompb.WriteRequest{Timeseries: make([]prompb.TimeSeries, probeSeries)}, time.Now()
	random := rand.New(rand.NewPCG(uint64(now.UnixNano()), 0))
	for i := range message.Timeseries {
		message.Timeseries[i] = sample1(now, "__name__", "probe", "i", strconv.Itoa(i), "through", p.name)
		message.Timeseries[i].Samples[0].Value = random.Float64()
	}
	body, err := message.Marshal()
	return snappy.Encode(nil, body), err
}

func (p probeClient) send(ctx context.Context, body []byte) error {
	_, err := p.call(ctx, http.MethodPost, "/api/v1/write", body)
	return err
}

// query asks for the series of one node, which were written before the fault.
func (p probeClient) query(ctx context.Context) error {
	text, err := p.call(ctx, http.MethodGet, "/api/v1/query?query="+url.QueryEscape(fmt.Sprintf("probe{through=%q}", p.queried)), nil)
	if found := strings.Count(text, `"__name__"`); err == nil && found != probeSeries {
		err = fmt.Errorf("the answer has %d series, want %d", found, probeSeries)
	}
	return err
}

// saysAllRight asks what `ctl status` asks, without the cost of a process.
func (p probeClient) saysAllRight(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	status, text := sendAs(ctx, http.MethodGet, p.base+"/api/v1/admin/problems", "", nil)
	var answer struct{ Data []statusProblem }
	return status == http.StatusOK && json.Unmarshal([]byte(text), &answer) == nil && len(answer.Data) == 0
}
