package router

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
)

// pinTimeout bounds how long a query waits for one node's views. It is longer than that
// node takes to refuse (confirmTimeout).
const pinTimeout = confirmTimeout + time.Second/2

// errNoAnswerInTime says that a query stopped waiting for a node.
var errNoAnswerInTime = quorate.Errorf(quorate.Unavailable, "no answer in time")

// pinAt takes views of several sets on another node. They live as long as the stream
// that brings them. The stream ends with life, or when the query releases its views.
// Each want records its own outcome. If the stream fails, the views that it brought are
// lost too.
func (p *pinning) pinAt(ctx context.Context, node quorate.NodeID, wants []*want) {
	life, cancel := context.WithCancelCause(p.life)
	stop := p.watchLeader(life, node, wants, func(leader quorate.NodeID) { cancel(&replacedError{leader}) }) //nolint:contextcheck // the views live as long as the query
	views, err := p.askForViews(ctx, life, cancel, node, wants)
	stop()
	if views > 0 && err == nil {
		// Reads of the views have their own streams. Once these fail, the query is evaluated again.
		stop := p.watchLeader(life, node, wants, func(quorate.NodeID) { p.router.links.Abandon(node) }) //nolint:contextcheck // as above
		p.result.addStream(func() {
			cancel(nil)
			stop()
		})
		return
	}
	cancel(nil)
	if err == nil {
		return
	}
	err = p.router.noAnswer(ctx, node, fmt.Errorf("views of node %s: %w", node.Name, err))
	for _, w := range wants {
		if w.layer != nil || !w.answered {
			w.fail(err)
		}
	}
}

// watchLeader calls replaced if a node falls silent, and another one leads a set that it has not rejected.
func (p *pinning) watchLeader(life context.Context, node quorate.NodeID, wants []*want, replaced func(leader quorate.NodeID)) (stop func()) {
	s := succession{router: p.router, node: node}
	for _, w := range wants {
		if w.mode == pinConfirmed && len(w.set.Members) > 1 && (w.layer != nil || !w.answered) {
			s.sets = append(s.sets, w.set.ID)
		}
	}
	if len(s.sets) == 0 {
		return func() {}
	}
	return whileWaiting(life, func(ctx context.Context) bool {
		leader := s.successor(ctx)
		if leader != (quorate.NodeID{}) {
			replaced(leader)
		}
		return leader != quorate.NodeID{}
	})
}

// askForViews opens the stream and processes the responses. It returns the number of
// views.
func (p *pinning) askForViews(ctx, life context.Context, cancel context.CancelCauseFunc, node quorate.NodeID, wants []*want) (views int, err error) {
	// Until all sets have a response, the end of ctx ends the stream.
	opening := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	defer opening()
	timer := time.AfterFunc(p.nodeTimeout(), func() { cancel(errNoAnswerInTime) })
	defer timer.Stop()
	var req pinRequest
	for _, w := range wants {
		req.Sets = append(req.Sets, pinOf{w.set.ID, w.modeAt(node), deletionsFor(w.deletions, p.of.tenant)})
	}
	encoded, err := proto.Marshal(req.message())
	if err != nil {
		return 0, err
	}
	recv, err := p.router.peers.Stream(life, node, methodPin, encoded)
	if err != nil {
		return 0, err
	}
	for range wants {
		message, err := recv()
		if err != nil {
			if cause := context.Cause(life); cause != nil {
				err = cause
			}
			return views, unexpected(err)
		}
		a, err := readPinAnswer(message, node)
		if err != nil {
			return views, err
		}
		if a.Position >= len(wants) || wants[a.Position].answered {
			return views, fmt.Errorf("%w: an answer for set %d of %d", errMessage, a.Position, len(wants))
		}
		w := wants[a.Position]
		if a.Refusal != nil {
			w.fail(a.Refusal.asError())
			continue
		}
		views++
		w.take(&remoteLayer{router: p.router, node: node, set: w.set, view: a.View, left: cmp.Or(p.of.remoteBytes, &p.result.remoteBytes)}, node, a.Lag)
	}
	p.router.peerNotes.answered(node, true)
	if !timer.Stop() || !opening() {
		return views, context.Cause(life)
	}
	return views, nil
}

// unexpected turns a premature end of a stream into an error.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return quorate.Errorf(quorate.Unavailable, "%w", io.ErrUnexpectedEOF)
	}
	return err
}
