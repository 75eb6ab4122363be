package router

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/prometheus/storage"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

const (
	// logPartBytes is the size of the log that is read for one part, and followedBytes the size of
	// the part. It is larger, because each series has its labels there.
	logPartBytes  = 1 << 20
	followedBytes = 8 << 20
	// logWait is how long a leader waits for new entries. It is shorter than forwardTimeout.
	logWait = 2 * time.Second
)

// LogEnd is the position at the end of a log, wherever that is.
const LogEnd = math.MaxUint64

// LogPart is what a set's log has of one tenant after a position.
type LogPart struct {
	// Next is the position after this part.
	Next uint64
	// Stored is a time range (ms) of which the log does not say what was stored. It must be
	// read with ReadSet, before Batches. It is empty if the log says everything.
	Stored tsdbshard.TimeSpan
	// Batches have the rows that were stored. Each series is defined by its labels.
	Batches []wire.Batch
	// End means that the log has nothing after this part yet, and Sealed that it never will.
	End, Sealed bool
}

// ReadLog returns what a tenant has written to a set after a position, which is an index of
// the set's log. If there is nothing new, it waits a little and returns an empty part. After
// LogEnd, it returns the present position, and waits for a leader as a query does. The set's
// leader answers. Errors are of kind Unavailable as long as the set has a log.
func (r *Router) ReadLog(ctx context.Context, tenant quorate.TenantID, set quorate.ReplicaSetID, after uint64) (part *LogPart, err error) {
	if after != LogEnd { // a subscriber asks again by itself
		return r.readLogOnce(ctx, tenant, set, after)
	}
	ctx, cancel := context.WithTimeout(ctx, r.queryTimeout)
	defer cancel()
	err = retry(ctx, func(ctx context.Context) (err error) {
		if part, err = r.readLogOnce(ctx, tenant, set, after); !isRetriable(err) {
			return err
		}
		if record, gone := r.newestRecord(ctx, set); gone != nil || record.Sealed != nil { // no leader will come
			return quorate.Errorf(quorate.Unavailable, "follow set %v: it was sealed or dropped meanwhile", set)
		}
		return err
	})
	return part, err
}

func (r *Router) readLogOnce(ctx context.Context, tenant quorate.TenantID, set quorate.ReplicaSetID, after uint64) (*LogPart, error) {
	request := &nodeproto.LogRequest{Tenant: uint64(tenant), After: after, WaitMs: uint64(logWait.Milliseconds())}
	replica, err := r.replicas.Get(set)
	var part *nodeproto.LogPart
	if err == nil {
		part, err = replica.readLog(ctx, request)
	}
	if err != nil && r.mayForward(err) {
		command, failed := proto.Marshal(request)
		if failed != nil {
			return nil, failed
		}
		var answer *nodeproto.SetResponse
		answer, _, err = r.forward(ctx, methodLog, setRequest{set, command}, err)
		part = answer.GetLog()
	}
	if err != nil {
		return nil, fmt.Errorf("follow set %v: %w", set, err)
	}
	return readLogPart(part)
}

// handleLog answers ReadLog of another node.
func (r *Router) handleLog(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	return r.carryOut(req, func(replica *Replica, command []byte) (*nodeproto.SetResponse, error) {
		var request nodeproto.LogRequest
		if err := proto.Unmarshal(command, &request); err != nil {
			return nil, quorate.Errorf(quorate.Invalid, "%w: %w", errMessage, err)
		}
		part, err := replica.readLog(ctx, &request)
		return &nodeproto.SetResponse{Log: part}, err
	})
}

// readLog reads the next part of the log here. This replica must lead.
func (r *Replica) readLog(ctx context.Context, request *nodeproto.LogRequest) (*nodeproto.LogPart, error) {
	if r.sealed != nil {
		return nil, retriable(quorate.Errorf(quorate.Unavailable, "set %v is sealed, and its log is gone", r.set))
	}
	if request.GetAfter() == LogEnd {
		if _, err := r.group.ConfirmRead(ctx); err != nil {
			return nil, r.classify(err)
		}
		return &nodeproto.LogPart{Next: r.group.Status().AppliedIndex}, nil
	}
	waiting, cancel := context.WithTimeout(ctx, time.Duration(request.GetWaitMs())*time.Millisecond)
	defer cancel()
	if err := r.group.AwaitApplied(waiting, request.GetAfter()); err != nil && waiting.Err() == nil {
		return nil, r.classify(err)
	}
	part := &nodeproto.LogPart{}
	entries, through, err := r.group.Applied(request.GetAfter(), logPartBytes)
	switch {
	case errors.Is(err, raftset.ErrLogDeleted):
		part.Next = r.group.Status().AppliedIndex
		part.Stored, part.MinTime, part.MaxTime = true, math.MinInt64, math.MaxInt64
	case err != nil:
		return nil, r.classify(err)
	default:
		part.Next = through
		if err := r.follow(part, quorate.TenantID(request.GetTenant()), entries); err != nil {
			return nil, r.replaced(err)
		}
	}
	part.End = part.GetNext() >= r.group.Status().AppliedIndex
	seal, sealed := r.shard.Sealed()
	part.Sealed = sealed && seal.Index <= part.GetNext()
	return part, nil
}

// follow adds to part what entries have of a tenant.
func (r *Replica) follow(part *nodeproto.LogPart, tenant quorate.TenantID, entries []quorate.LogEntry) error {
	reader, unjudged := tsdbshard.NewFollower(r.shard, tenant), tsdbshard.NoTime()
	var batches [][]byte
	bytes := 0
	for _, e := range entries {
		if bytes > followedBytes {
			part.Next = e.Index - 1
			break
		}
		found, err := reader.Read(e)
		if err != nil {
			return err
		}
		unjudged = unjudged.Join(found.Times)
		batches = append(batches, found.Batches...)
		bytes += found.Bytes
	}
	if !unjudged.Empty() {
		part.Stored, part.MinTime, part.MaxTime = true, unjudged.Min, unjudged.Max
	}
	if len(batches) > 0 {
		var encoder wire.Encoder
		part.Entry = encoder.Append(nil, wire.KindWrite, batches...)
	}
	return nil
}

// readLogPart decodes a part.
func readLogPart(m *nodeproto.LogPart) (*LogPart, error) {
	part := &LogPart{Next: m.GetNext(), End: m.GetEnd(), Sealed: m.GetSealed(), Stored: tsdbshard.NoTime()}
	if m.GetStored() {
		part.Stored = tsdbshard.TimeSpan{Min: m.GetMinTime(), Max: m.GetMaxTime()}
	}
	if len(m.GetEntry()) == 0 {
		return part, nil
	}
	entry, err := new(wire.Decoder).Decode(m.GetEntry())
	if err != nil {
		return nil, fmt.Errorf("%w: part of a log: %w", errMessage, err)
	}
	part.Batches = make([]wire.Batch, len(entry.Commands))
	for i, c := range entry.Commands {
		if err := part.Batches[i].Decode(c); err != nil {
			return nil, fmt.Errorf("%w: part of a log: %w", errMessage, err)
		}
	}
	return part, nil
}

// ReadSet returns a tenant's samples in one set, whichever node has them. It shows every
// write that was acknowledged before the call. The error is NotFound if the set does not
// exist any more.
func (r *Router) ReadSet(ctx context.Context, tenant quorate.TenantID, id quorate.ReplicaSetID, times tsdbshard.TimeSpan) (storage.Querier, error) {
	opening, cancel := r.opening(ctx)
	defer cancel()
	var of *pinned
	err := retry(opening, func(opening context.Context) error {
		record, m, err := r.meta.TenantMap(opening, tenant)
		if err != nil {
			return err
		}
		set := m.Set(id)
		var bucket *metasvc.Bucket
		if set != nil {
			bucket = m.BucketOf(set)
		}
		if bucket == nil {
			return quorate.Errorf(quorate.NotFound, "set %v does not exist any more", id)
		}
		p := &pinning{router: r, life: ctx, of: reading{tenant: tenant}, m: m, result: &pinned{shards: make([]pinnedShard, 1)}}
		p.result.remoteBytes.Store(math.MaxInt64) // the reader holds little of it at a time
		p.result.shards[0] = pinnedShard{oldest: r.oldest(&record, m.Policy(bucket.Policy)), bucket: set.Bucket, times: set.ReadRange()}
		p.want(set, &p.result.shards[0].base, false)
		p.takeAll(opening)
		if p.wants[0].layer == nil {
			p.result.release()
			return p.wants[0].err()
		}
		of = p.result
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &querier{pinned: of, tenant: tenant, router: r, mint: times.Min, maxt: times.Max}, nil
}
