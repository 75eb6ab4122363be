package router

import (
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard"
)

// errMessage is wrapped if another node's message cannot be understood. That is never a
// client's fault.
var errMessage = quorate.Errorf(quorate.Internal, "malformed message between routers")

// maxRefusalText bounds the text of a refusal.
const maxRefusalText = 16 << 10

// setRequest is a command for the leader of a set: an encoded wire.Batch, an encoded
// wire.Deletion, or nothing if the method says everything.
type setRequest struct {
	Set     quorate.ReplicaSetID
	Command []byte
}

// The fields of nodeproto.SetRequest. It is written and read here, because generated
// code would copy the command.
const (
	setRequestSet     = 1
	setRequestCommand = 2
)

func (r setRequest) encode() []byte {
	set := uint64(r.Set)
	b := make([]byte, 0, nodeproto.SizeUint(setRequestSet, set)+nodeproto.SizeBytes(setRequestCommand, len(r.Command)))
	return nodeproto.AppendBytes(nodeproto.AppendUint(b, setRequestSet, set), setRequestCommand, r.Command)
}

func decodeSetRequest(b []byte) (req setRequest, err error) {
	r := nodeproto.NewReader(b)
	for r.Next() {
		switch r.Field() {
		case setRequestSet:
			req.Set = quorate.ReplicaSetID(r.Uint())
		case setRequestCommand:
			req.Command = r.Bytes()
		}
	}
	if err := r.Err("request to a set"); err != nil {
		return setRequest{}, fmt.Errorf("%w: %w", errMessage, err)
	}
	return req, nil
}

// refusal says why a node did not execute a request.
type refusal struct {
	// Node is the node that refuses. It is not part of the message.
	Node quorate.NodeID
	// Leader is the node that leads the set instead, or zero if the refusing node knows
	// of none.
	Leader quorate.NodeID
	// Retriable means that another attempt, on that node or another, may succeed.
	Retriable  bool
	Kind       quorate.ErrorKind
	RetryAfter time.Duration
	Text       string
}

// Error returns the node and its reason.
func (r *refusal) Error() string { return "node " + r.Node.Name + ": " + r.Text }

// asError returns the refusal with its kind, marked if it is retriable.
func (r *refusal) asError() error {
	err := error(&quorate.Error{Kind: r.Kind, Err: r, RetryAfter: r.RetryAfter})
	if r.Retriable {
		return retriable(err)
	}
	return err
}

func (r *refusal) message() *nodeproto.Refusal {
	return &nodeproto.Refusal{
		Error: &nodeproto.Error{
			Kind: nodeproto.Error_Kind(r.Kind), Text: nodeproto.Text(r.Text, maxRefusalText),
			RetryAfterMs: uint64(max(r.RetryAfter, 0) / time.Millisecond),
		},
		Retriable: r.Retriable, Leader: nodeproto.OfNode(r.Leader),
	}
}

// readRefusal returns the refusal of a message by a node.
func readRefusal(m *nodeproto.Refusal, node quorate.NodeID) (*refusal, error) {
	leader, err := m.GetLeader().Node()
	if err != nil {
		return nil, fmt.Errorf("%w: refusal: %w", errMessage, err)
	}
	e := m.GetError()
	return &refusal{
		Node: node, Leader: leader, Retriable: m.GetRetriable(),
		Kind: e.ErrorKind(), RetryAfter: e.RetryAfter(), Text: e.GetText(),
	}, nil
}

func batchResultMessage(r *wire.BatchResult) *nodeproto.BatchResult {
	m := &nodeproto.BatchResult{
		Status: nodeproto.BatchResult_Status(r.Status), BoundsVersion: uint64(r.Version),
		Floats: uint32(r.Floats), Histograms: uint32(r.Histograms), Exemplars: uint32(r.Exemplars),
		Duplicates: uint32(r.Duplicates), Refused: uint32(r.Refused), OutOfBounds: uint32(r.OutOfBounds),
		LateCopies: uint32(r.Repeats.Copies), LateConflicts: uint32(r.Repeats.Conflicts), LateConflict: uint32(r.Repeats.Conflict),
		Unchecked: uint32(r.Repeats.Unchecked),
	}
	if r.Refused > 0 {
		m.FirstRefused = &nodeproto.RefusedRow{
			Section: uint32(r.First.Section), Row: uint32(r.First.Row), Reason: nodeproto.RefusedRow_Reason(r.First.Reason),
		}
	}
	m.SeriesLimit, m.PerMetric = uint64(r.SeriesLimit), r.PerMetric
	m.NoMemory, m.MemoryComes = nodeproto.Text(r.NoMemory, maxRefusalText), r.MemoryComes
	for _, i := range r.Excess {
		m.Excess = append(m.Excess, uint32(i))
	}
	if len(r.Defined) > 0 {
		m.Refs = make([]uint32, len(r.Defined))
		for i, ref := range r.Defined {
			m.Refs[i] = uint32(ref)
		}
	}
	return m
}

// readBatchResult returns the result of a message. The caller checks whether it fits
// the batch.
func readBatchResult(m *nodeproto.BatchResult) (*wire.BatchResult, error) {
	if s := m.GetStatus(); s < nodeproto.BatchResult_APPLIED || s > nodeproto.BatchResult_TOO_MANY_SERIES {
		return nil, fmt.Errorf("%w: result of a batch with status %v", errMessage, s)
	}
	if max(m.GetFloats(), m.GetHistograms(), m.GetExemplars(), m.GetDuplicates(), m.GetRefused()) > math.MaxInt32 || m.GetOutOfBounds() > m.GetRefused() {
		return nil, fmt.Errorf("%w: result of a batch with impossible numbers", errMessage)
	}
	r := &wire.BatchResult{
		Status: wire.BatchStatus(m.GetStatus()), Version: quorate.BoundsVersion(m.GetBoundsVersion()),
		Floats: int(m.GetFloats()), Histograms: int(m.GetHistograms()), Exemplars: int(m.GetExemplars()),
		Duplicates: int(m.GetDuplicates()), Refused: int(m.GetRefused()), OutOfBounds: int(m.GetOutOfBounds()),
		Repeats: wire.Repeats{
			Copies: int(m.GetLateCopies()), Conflicts: int(m.GetLateConflicts()), Conflict: wire.SampleNumber(m.GetLateConflict()),
			Unchecked: int(m.GetUnchecked()),
		},
	}
	if r.Refused > 0 {
		first := m.GetFirstRefused()
		if first.GetSection() < uint32(wire.SectionFloats) || first.GetSection() > uint32(wire.SectionMetadata) || first.GetRow() > math.MaxInt32 ||
			first.GetReason() < nodeproto.RefusedRow_CONFLICT || first.GetReason() > nodeproto.RefusedRow_INVALID {
			return nil, fmt.Errorf("%w: result of a batch refuses the row %v", errMessage, first)
		}
		r.First = wire.RefusedRow{Section: wire.Section(first.GetSection()), Row: int(first.GetRow()), Reason: wire.RowReason(first.GetReason())}
	}
	r.SeriesLimit, r.PerMetric = int(min(m.GetSeriesLimit(), math.MaxInt32)), m.GetPerMetric()
	r.NoMemory, r.MemoryComes = m.GetNoMemory(), m.GetMemoryComes()
	for _, i := range m.GetExcess() {
		r.Excess = append(r.Excess, int(i))
	}
	if n := len(m.GetRefs()); n > 0 {
		r.Defined = make([]wire.SeriesRef, n)
	}
	for i, ref := range m.GetRefs() {
		if ref > uint32(wire.MaxSeriesRef) {
			return nil, fmt.Errorf("%w: result of a batch with ref %d", errMessage, ref)
		}
		r.Defined[i] = wire.SeriesRef(ref)
	}
	return r, nil
}

func readDeleteResult(m *nodeproto.DeleteResult) (*tsdbshard.DeleteResult, error) {
	if m.GetSeries() > math.MaxInt32 {
		return nil, fmt.Errorf("%w: result of a deletion with %d series", errMessage, m.GetSeries())
	}
	return &tsdbshard.DeleteResult{Sealed: m.GetSealed(), Series: int(m.GetSeries())}, nil
}
