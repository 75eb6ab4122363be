package raftset

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
)

// maxInboxBytes bounds what waits in one group to be handled; more is refused,
// and the leader sends it again.
const maxInboxBytes = 64 << 20

// Deliver takes a message from another node's host. It calls answer exactly
// once, from any goroutine, with the bytes to send back. The message then
// belongs to the host, which keeps the entries in it.
//
// A message is accepted only by the replica that it names, and only from the
// node on which the sending member lives (PROTOCOL 2). Damaged messages, and
// those for replicas that are not here, are refused and have no other effect.
func (h *Host) Deliver(from quorate.NodeID, message []byte, answer func([]byte)) {
	if err := h.deliver(from, message, answer); err != nil {
		answer(refusal(err))
	}
}

// deliver takes a message over, or says why not.
func (h *Host) deliver(from quorate.NodeID, message []byte, answer func([]byte)) error {
	r, err := decodeRequest(message)
	if err != nil {
		return err
	}
	if r.kind == askTerms {
		terms := response{terms: h.terms(r.seats), slowDisk: h.slowWrites.Load() > 0}
		terms.readIndexes = h.readIndexes(from, r.seats, terms.terms)
		answer(terms.encode())
		return nil
	}
	g, ok := h.Group(r.set)
	if r.kind == askRollCall && (!ok || g.guard.over() || g.local.Replica != r.to) {
		if diverged, err := h.Diverged(r.set, r.to); err == nil && diverged {
			return refuse(refusedSetAside)
		}
	}
	if !ok {
		return refuse(refusedNotOpen)
	}
	sender, err := g.admit(from, r.envelope)
	if err != nil {
		return err
	}
	return g.transport.receive(inbound{request: r, bytes: len(message), sender: sender, answer: answer})
}

// admit checks who speaks to whom.
func (g *Group) admit(from quorate.NodeID, e envelope) (sender Member, err error) {
	if e.to != g.local.Replica {
		return Member{}, refuse(refusedReplica)
	}
	known, ok := find(g.roster.latest().servers, e.from)
	switch {
	case ok && known.Node != from:
		return Member{}, refuse(refusedSender)
	case !ok && e.kind == askElection:
		// This replica's log may not name a leader or a candidate yet. But a leader
		// hands over only to a replica that has its whole log.
		return Member{}, refuse(refusedSender)
	}
	return Member{Node: from, Replica: e.from}, nil
}

// inbound is a message that was admitted.
type inbound struct {
	*request
	bytes  int // of the message
	sender Member
	answer func([]byte)
}

// receive implements transport.
func (t *peerTransport) receive(in inbound) error {
	if err := t.over(); err != nil {
		return err
	}
	if (in.kind == askPrepare || in.kind == askInstall) && t.group.exhausted() {
		return refuse(refusedNoSpace)
	}
	t.group.gate.heardFrom(in.sender)
	if in.kind == askRollCall {
		// Not by the inbox, where it could wait for this replica's own roll call.
		if !t.start(func() { in.answer(t.group.answerRollCall(in.request)) }) {
			return refuse(refusedStopped)
		}
		return nil
	}
	if in.kind == askPrepare {
		return t.fetches.take(in)
	}
	if in.isHeartbeat() {
		return t.inbox.takeHeartbeat(in)
	}
	return t.inbox.take(in)
}

// start runs a goroutine of the transport, unless it is closed.
func (t *peerTransport) start(run func()) bool {
	t.inbox.mu.Lock()
	defer t.inbox.mu.Unlock()
	if t.inbox.closed {
		return false
	}
	t.running.Go(run)
	return true
}

// inbox hands a group's messages to the library one after the other: the next
// when the last is answered, so that what is checked of the replica's term
// before still holds when the library sees the message. Its goroutine starts with
// the first message and stays: a new one for each message would grow its stack again.
type inbox struct {
	transport *peerTransport
	// The goroutine owns the next three while handling is set. header is that of the last sender.
	installed installs
	sender    Member
	header    raft.RPCHeader

	mu      sync.Mutex
	waiting []inbound
	bytes   int
	arrived chan struct{} // wakes the goroutine; nil until it runs
	closed  bool
	// handling means that the goroutine has taken a message, and has not come back for the next.
	handling bool
}

func (b *inbox) take(in inbound) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return refuse(refusedStopped)
	}
	if b.bytes > maxInboxBytes {
		return refuse(refusedOverload)
	}
	b.bytes += in.bytes
	b.waiting = append(b.waiting, in)
	if b.arrived == nil {
		b.arrived = make(chan struct{}, 1)
		b.transport.running.Go(b.run)
	}
	notify(b.arrived)
	return nil
}

// next takes out what waits longest.
func (b *inbox) next() (inbound, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.handling = !b.closed && len(b.waiting) > 0
	if !b.handling {
		return inbound{}, false
	}
	in := b.waiting[0]
	b.waiting = slices.Delete(b.waiting, 0, 1)
	b.bytes -= in.bytes
	return in, true
}

// close refuses what waits and what comes.
func (b *inbox) close() {
	b.mu.Lock()
	if b.arrived != nil && !b.closed {
		close(b.arrived)
	}
	waiting := b.waiting
	b.waiting, b.bytes, b.closed = nil, 0, true
	b.mu.Unlock()
	for _, in := range waiting {
		in.answer(refusal(refuse(refusedStopped)))
	}
}

func (b *inbox) run() {
	for range b.arrived {
		b.drain()
	}
}

func (b *inbox) drain() {
	for {
		in, ok := b.next()
		if !ok {
			return
		}
		answer, err := b.handle(in)
		if err == nil {
			// What the library says must not leave after a failure, though it
			// was true before.
			err = b.transport.over()
		}
		if err != nil {
			answer = refusal(err)
		}
		in.answer(answer)
	}
}

// handle has the library handle one message.
func (b *inbox) handle(in inbound) ([]byte, error) {
	g := b.transport.group
	if err := g.gate.admit(in.request); err != nil {
		return nil, err
	}
	if in.sender != b.sender {
		id := []byte(in.sender.serverID()) // which is its address too
		b.sender, b.header = in.sender, raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id}
	}
	header := b.header
	switch in.kind {
	case askAppend:
		r, err := in.appended()
		if err != nil {
			return nil, err
		}
		r.RPCHeader = header
		if err := g.checkAppend(in.sender, r); err != nil {
			return nil, err
		}
		if isHeartbeat(r) {
			return b.heartbeat(r, 0)
		}
		g.clip(r)
		return b.append(r)
	case askPromise:
		r, err := in.appended()
		if err != nil {
			return nil, err
		}
		if len(r.Entries) > 0 {
			return nil, fmt.Errorf("%w: a heartbeat has %d entries", errMalformed, len(r.Entries))
		}
		r.RPCHeader = header
		return b.heartbeat(r, b.transport.keepPromise(in.sender, r.Term))
	case askVote, askPreVote:
		return b.answerCandidate(in, header)
	case askElection:
		if g.yield.active.Load() {
			return nil, errYields
		}
		if !g.mayRun(in.term) {
			return nil, refuse(refusedStale)
		}
		b.transport.promise.call(in.term)
		// Not before: a follower that gets its timer back may begin an ordinary election instead.
		defer g.pace.restoreTimers()
		return b.feed(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}})
	case askInstall:
		return b.install(in, header)
	case askPrepare, askTerms, askRollCall:
	}
	return nil, fmt.Errorf("%w: kind %d", errMalformed, in.kind)
}

// append has the library append entries. On an exhausted disk it gets only those
// that the log has already, and what is committed of them: a replica that started
// there must still apply its own log. The leader is told of a success only if no
// entry was left out.
func (b *inbox) append(r *raft.AppendEntriesRequest) ([]byte, error) {
	g := b.transport.group
	leftOut := len(r.Entries) > 0 && g.exhausted() && g.leaveOutNew(r)
	response, err := b.consume(raft.RPC{Command: r})
	if err != nil {
		return nil, err
	}
	if answer, ok := response.(*raft.AppendEntriesResponse); leftOut && (!ok || answer.Success) {
		return nil, refuse(refusedNoSpace)
	}
	return reply(response)
}

// mayRun tells whether a leader's call to run for leader is of now. The library
// obeys it in any term, though it may have been on its way for long, and lets
// voters turn against a leader in office for it.
func (g *Group) mayRun(term uint64) bool {
	self, ok := find(g.roster.latest().servers, g.local.Replica)
	return ok && self.suffrage == raft.Voter && g.raft.CurrentTerm() == term && g.raft.State() == raft.Follower
}

// heartbeat has the library handle one, after the replica has promised for a span. The
// library takes it if it is of no earlier term; a promise made for nothing does no harm.
func (b *inbox) heartbeat(r *raft.AppendEntriesRequest, span time.Duration) ([]byte, error) {
	response, err := b.consume(raft.RPC{Command: r})
	if err != nil {
		return nil, err
	}
	entries, ok := response.(*raft.AppendEntriesResponse)
	if !ok {
		return nil, fmt.Errorf("a heartbeat was answered with a %T", response)
	}
	answer := heartbeatAnswer{AppendEntriesResponse: *entries}
	if entries.Success {
		answer.span, answer.committed = span, b.transport.group.raft.CommitIndex()
	}
	return reply(&answer)
}

// feed has the library handle one command and encodes its answer.
func (b *inbox) feed(rpc raft.RPC) ([]byte, error) {
	response, err := b.consume(rpc)
	if err != nil {
		return nil, err
	}
	return reply(response)
}

// consume hands one command to the library's main loop and waits for its answer.
func (b *inbox) consume(rpc raft.RPC) (any, error) {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	select {
	case b.transport.consumer <- rpc:
	case <-b.transport.closed:
		return nil, refuse(refusedStopped)
	}
	select {
	case a := <-answers:
		return a.Response, a.Error
	case <-b.transport.closed:
		return nil, refuse(refusedStopped)
	}
}
