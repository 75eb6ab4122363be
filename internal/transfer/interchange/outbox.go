package interchange

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// saveEvery is the minimum time between writes of the state file. After a kill, the
// samples acknowledged in that time are sent again.
const saveEvery = time.Second

// request is a batch to send.
type request struct {
	body   []byte
	counts counts
	// tenant, unless empty, replaces that of the endpoint.
	tenant string
	// extras means that the body has exemplars or metadata.
	extras bool
	// starts means that it has start timestamps, and deltas that its source has deltas.
	starts, deltas bool
	// position is the position after the last series that is complete with this
	// request.
	position position
	// continues makes the request wait until all earlier ones are acknowledged.
	continues bool

	settled bool
}

// outbox sends the requests of an importer, several at a time, and records which were
// acknowledged, in order. The importer's goroutine calls its methods. It starts one
// goroutine per request in flight.
type outbox struct {
	importer *importer
	sender   *sender
	cancel   context.CancelFunc
	slots    chan struct{}
	work     sync.WaitGroup
	saved    time.Time

	mu    sync.Mutex
	idle  *sync.Cond // signalled when a request is settled
	queue []*request // posted requests that the position does not yet include, in order
	err   error      // the first failure
	// block is the number of the current block, state its progress, base the number of
	// samples in the blocks before it.
	block int
	state blockState
	base  uint64
	// count is the number of requests in flight.
	count int
}

// newOutbox creates an outbox. cancel cancels the context of the import and its
// requests.
func newOutbox(cancel context.CancelFunc, i *importer) *outbox {
	o := &outbox{
		importer: i, cancel: cancel, slots: make(chan struct{}, i.cfg.Concurrency), saved: time.Now(),
		sender: &sender{
			endpoint: &i.cfg.Endpoint, client: i.cfg.Endpoint.client(i.cfg.Concurrency),
			retrier: &retrier{patience: i.cfg.Patience, logger: i.cfg.Logger}, stored: i.stored != nil, warned: new(sync.Once),
		},
	}
	o.idle = sync.NewCond(&o.mu)
	return o
}

// startBlock sets the block of the following requests.
func (o *outbox) startBlock(n int, at blockState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.block, o.state, o.base = n, at, 0
	for _, b := range o.importer.report.Blocks[:n] {
		o.base += b.Samples
	}
	o.progressLocked()
}

// noteCleared records that the series of blocks were deleted.
func (o *outbox) noteCleared(group []int) error {
	o.mu.Lock()
	for _, n := range group {
		id := o.importer.report.Blocks[n].ID
		b := o.importer.record.Blocks[id]
		b.Cleared = true
		o.importer.record.Blocks[id] = b
	}
	o.mu.Unlock()
	return o.save()
}

// endBlock waits until all requests are acknowledged and records the block as finished, if
// all of it could be read.
func (o *outbox) endBlock(whole bool) error {
	o.mu.Lock()
	o.drainLocked()
	err := o.err
	if err == nil {
		o.state.Done = whole
		o.state.Slice, o.state.Series = 0, 0
		o.noteLocked()
		o.progressLocked()
	}
	o.mu.Unlock()
	return errors.Join(err, o.save())
}

// post starts sending a request as soon as that is allowed, and then returns. Its error
// is that of an earlier request or of the context.
func (o *outbox) post(ctx context.Context, r request) error {
	o.mu.Lock()
	if r.continues {
		o.drainLocked()
	}
	err := o.err
	o.mu.Unlock()
	if err != nil {
		return err
	}
	select {
	case o.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	o.mu.Lock()
	o.queue = append(o.queue, &r)
	o.count++
	o.mu.Unlock()
	o.work.Go(func() {
		var out outcome
		var err error
		if r.counts.samples() > 0 || r.extras {
			out, err = o.sender.to(r.tenant).send(ctx, &r)
		}
		<-o.slots
		o.settle(&r, out, err)
	})
	if time.Since(o.saved) < saveEvery {
		return nil
	}
	return o.save()
}

// drainLocked waits until nothing is in flight.
func (o *outbox) drainLocked() {
	for o.count > 0 {
		o.idle.Wait()
	}
}

// settle records the result of a request. It moves the position after all settled
// requests that have no unsettled one before them.
func (o *outbox) settle(r *request, out outcome, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.count--
	o.idle.Broadcast()
	if err == nil && out.refusal != nil {
		err = o.refusedLocked(r, out)
	}
	if err != nil {
		if o.err == nil {
			o.err = err
		}
		o.cancel()
		return
	}
	o.countLocked(r, out.written)
	r.settled, r.body = true, nil
	for len(o.queue) > 0 && o.queue[0].settled {
		done := o.queue[0]
		o.queue = o.queue[1:]
		o.state.Slice, o.state.Series = done.position.slice, done.position.series
		o.state.Samples += uint64(done.counts.samples())
	}
	o.noteLocked()
	o.progressLocked()
}

// refusedLocked handles a 400. It returns an error that ends the import, or counts the
// refusal.
func (o *outbox) refusedLocked(r *request, out outcome) error {
	report := &o.importer.report
	refused := r.counts.samples() - out.written.samples()
	block := fmt.Sprintf("block %s: %d of %d samples were rejected", report.Blocks[o.block].ID, refused, r.counts.samples())
	replace := ", or --replace to delete conflicting values on the server"
	if o.importer.stored != nil {
		block, replace = fmt.Sprintf("%s: %d of %d samples of tenant %s were rejected", report.Blocks[o.block].Dir, refused, r.counts.samples(), r.tenant), ""
	}
	if !o.importer.cfg.ContinueOnError {
		o.countLocked(r, out.written)
		report.Refused += uint64(refused)
		return fmt.Errorf("%s (the others of this request are stored; use --continue-on-error to skip rejected samples%s): %w", block, replace, out.refusal)
	}
	report.Refused += uint64(refused)
	if len(report.Refusals) < refusalsListed {
		report.Refusals = append(report.Refusals, block+": "+out.refusal.Text)
	}
	return nil
}

// countLocked adds a finished request to the report.
func (o *outbox) countLocked(r *request, written counts) {
	if r.counts.samples() == 0 {
		return
	}
	report := &o.importer.report
	report.Samples += uint64(written.samples())
	report.Histograms += uint64(written.histograms)
	report.Requests++
	report.Bytes += uint64(len(r.body))
}

func (o *outbox) noteLocked() {
	report := o.importer.report.Blocks
	o.importer.record.Blocks[report[o.block].ID] = o.state
	report[o.block].Done = o.state.Done
}

func (o *outbox) progressLocked() {
	report := &o.importer.report
	var samples, finished uint64
	for _, b := range report.Blocks {
		samples += b.Samples
		if b.Done {
			finished++
		}
	}
	if samples == 0 || len(o.importer.cfg.Servers) > 0 {
		o.importer.cfg.Progress(ImportProgress{Done: finished, Total: uint64(len(report.Blocks)), InBlocks: true, Written: report.Samples})
		return
	}
	// A block's estimate may be wrong, so limit the progress to it.
	of := report.Blocks[o.block].Samples
	done := min(o.state.Samples, of)
	if o.state.Done {
		done = of
	}
	o.importer.cfg.Progress(ImportProgress{Done: o.base + done, Total: samples, Written: report.Samples})
}

// save writes the state file.
func (o *outbox) save() error {
	o.mu.Lock()
	data, err := o.importer.state.encode()
	o.mu.Unlock()
	if err == nil {
		err = publishState(o.importer.cfg.StateFile, data)
	}
	o.saved = time.Now()
	return err
}

// close cancels the requests in flight if the import has failed, waits for them, and
// saves the state. It returns the error that ended the import; readErr is that of the
// reader.
func (o *outbox) close(readErr error) error {
	if readErr != nil {
		o.cancel()
	}
	o.work.Wait()
	o.mu.Lock()
	err := o.err
	o.importer.report.Retries = uint64(o.sender.retrier.retries.Load())
	o.mu.Unlock()
	// After a cancellation everything returns an error. The first failure is the cause.
	if err == nil || errors.Is(err, context.Canceled) && readErr != nil {
		err = readErr
	}
	return errors.Join(err, o.save())
}
