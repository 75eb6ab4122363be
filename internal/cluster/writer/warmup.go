package writer

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

const (
	// maxWarmSeries and maxWarmBytes (of labels) bound the series that wait for
	// registration. Series beyond that are dropped. The next request that has them
	// offers them again.
	maxWarmSeries = 64 << 10
	maxWarmBytes  = 16 << 20
	// warmEvery is the pause between two rounds. Each round costs a log entry with an
	// fsync per set, and the current bucket's sets need the disk more.
	warmEvery = time.Second
	// warmTimeout bounds the sending of one batch.
	warmTimeout = 5 * time.Second
)

// warmup registers series in sets before they have samples there, apart from the
// requests that brought the series. It is an optimisation: it never makes a request
// wait, and does not retry what fails.
type warmup struct {
	writer *Writer
	every  time.Duration

	mu      sync.Mutex // guards what follows
	waiting map[warmTarget]*warmBatch
	series  int // in all of waiting
	bytes   int // of their labels
	started bool
	closed  bool
	cancel  context.CancelFunc // of the batch under way

	wake chan struct{} // something waits
	stop chan struct{}
	done chan struct{} // closed by run at its end
}

// warmTarget is the destination of a batch.
type warmTarget struct {
	tenant quorate.TenantID
	set    quorate.ReplicaSetID
	number setNumber
}

// warmBatch has the series of one tenant to register in one set.
type warmBatch struct {
	warmTarget
	ctx    context.Context //nolint:containedctx // of the request that began the batch, without its end
	cache  *routeCache
	batch  wire.Batch // definitions alone
	arena  []byte     // of the definitions
	keys   []wire.SeriesKey
	routes []warmRoute
	known  map[wire.SeriesKey]struct{} // keys, since requests may repeat a series
}

// warmRoute is what the route cache stores for a series besides its ref.
type warmRoute struct {
	hash uint64
	keep keepSets
}

func newWarmup(w *Writer, every time.Duration) *warmup {
	return &warmup{
		writer: w, every: every, waiting: make(map[warmTarget]*warmBatch),
		wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
}

// offer accepts a series, or drops it and returns false if too many wait. The first
// series starts the goroutine, so a writer that never reaches the end of a bucket has
// none. close ends it.
func (w *warmup) offer(ctx context.Context, s warmSeries) (room bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	target := warmTarget{s.tenant, s.set.ID, s.number}
	b := w.waiting[target]
	if b != nil {
		if _, known := b.known[s.key]; known {
			return true
		}
	}
	if w.closed || w.series >= maxWarmSeries || w.bytes+len(s.labels) > maxWarmBytes || b != nil && len(b.arena) >= maxPartBytes {
		w.writer.metrics.notWarmed.Inc()
		return false
	}
	if b == nil {
		b = &warmBatch{warmTarget: target, ctx: context.WithoutCancel(ctx), cache: s.cache, known: make(map[wire.SeriesKey]struct{})}
		b.batch.Reset(s.tenant, s.set.Bounds.Version)
		w.waiting[target] = b
	}
	b.add(s)
	w.series++
	w.bytes += len(s.labels)
	if !w.started {
		w.started = true
		go w.run() //nolint:contextcheck // it outlives the request; each batch has a context
	}
	select {
	case w.wake <- struct{}{}:
	default: // awake already
	}
	return true
}

func (b *warmBatch) add(s warmSeries) {
	start := len(b.arena)
	// If the arena is reallocated, earlier labels stay in the old memory.
	b.arena = append(b.arena, s.labels...)
	b.batch.Definitions = append(b.batch.Definitions, b.arena[start:len(b.arena):len(b.arena)])
	b.keys = append(b.keys, s.key)
	b.routes = append(b.routes, warmRoute{s.hash, s.keep})
	b.known[s.key] = struct{}{}
}

// take returns the waiting series and removes them.
func (w *warmup) take() map[warmTarget]*warmBatch {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.waiting
	w.waiting, w.series, w.bytes = make(map[warmTarget]*warmBatch), 0, 0
	return taken
}

// run sends the waiting series, round by round, until close.
func (w *warmup) run() {
	defer close(w.done)
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-w.wake:
		case <-w.stop:
			return
		}
		select {
		case <-pause.C: // since the round before
		case <-w.stop:
			return
		}
		for _, b := range w.take() {
			w.send(b)
		}
		pause.Reset(w.every)
	}
}

// send registers a batch's series in its set, and stores their refs.
func (w *warmup) send(b *warmBatch) {
	ctx, cancel := context.WithTimeout(b.ctx, warmTimeout)
	defer cancel()
	w.mu.Lock()
	if w.closed {
		cancel()
	}
	w.cancel = cancel
	w.mu.Unlock()
	result, err := w.writer.define(ctx, b)
	if err != nil {
		w.writer.metrics.notWarmed.Add(float64(len(b.keys)))
		w.writer.logger.Debug("series were not made known to the next bucket", "set", b.set, "series", len(b.keys), "err", err)
		return
	}
	w.writer.metrics.warmed.Add(float64(len(b.keys)))
	b.cache.update(b.keys, func(i int, r *cachedRoute) {
		r.hash = b.routes[i].hash
		r.learn(b.number, result.Defined[i], b.routes[i].keep)
	})
}

// define makes a set apply a batch of definitions.
func (w *Writer) define(ctx context.Context, b *warmBatch) (*wire.BatchResult, error) {
	result, err := w.write(ctx, b.set, b.batch.Append(nil))
	if err != nil {
		return nil, err
	}
	if result.Status != wire.BatchApplied || len(result.Defined) != len(b.keys) {
		return nil, quorate.Errorf(quorate.Unavailable, "set %v refused definitions: %v", b.set, result.Status)
	}
	return result, nil
}

// close ends the goroutine and drops the waiting series. It may be called again.
func (w *warmup) close() {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.stop)
	}
	if w.cancel != nil {
		w.cancel()
	}
	started := w.started
	w.mu.Unlock()
	if started {
		<-w.done
	}
}
