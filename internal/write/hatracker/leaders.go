package hatracker

import (
	"cmp"
	"context"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/cluster/retry"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/model/nodeproto"
	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// aloneTerm is the term of a node that judges without leading a set.
const aloneTerm = 1

// ask has the claims of a question judged, each by the leader of one set of the current bucket. It does
// not matter how old the claim's samples are: a target needs one judge, and that leader is always there.
func (t *Tracker) ask(ctx context.Context, q *question) error {
	if len(q.claims) == 0 {
		return nil
	}
	return retry.Do(ctx, func(ctx context.Context) error {
		bucket, err := t.judges(ctx, q.tenant)
		switch {
		case err != nil:
			return err
		case bucket == nil:
			return t.answer(ctx, q, aloneTerm)
		}
		return t.askSets(ctx, q, bucket)
	})
}

// judges returns the bucket whose leaders judge a tenant's series. It is nil in a cluster
// of one node, whose table stays valid when the day changes.
func (t *Tracker) judges(ctx context.Context, id quorate.TenantID) (*clusterstate.Bucket, error) {
	tenant, m, err := t.meta.TenantMap(ctx, id)
	if err != nil || len(m.Nodes()) == 1 {
		return nil, err
	}
	now := t.now().UnixMilli()
	if bucket := m.Bucket(tenant.PolicyAt(now), now); bucket != nil && bucket.State == clusterstate.BucketOpen {
		return bucket, nil
	}
	return t.meta.EnsureBucket(ctx, tenant.PolicyAt(now), now)
}

// stillJudges reports whether this node judges the series of an account, and whether it can know that.
func (t *Tracker) stillJudges(ctx context.Context, a *account) (judges, known bool) {
	if a.byTarget != (t.Format() >= haclaim.TargetFormat) {
		return false, true
	}
	bucket, err := t.judges(ctx, a.tenant)
	if err != nil || bucket == nil {
		return err == nil && a.term == aloneTerm, err == nil
	}
	set := bucket.Writable(haclaim.ShardOf(a.anyHash, len(bucket.Sets), a.byTarget))
	if set == nil {
		return false, false
	}
	replica, err := t.replicas.Get(set.ID)
	if err != nil {
		return false, true
	}
	term, err := termOf(ctx, replica)
	return err == nil && term == a.term, err == nil
}

// askSets divides a question among the sets of a bucket, and asks them in parallel.
func (t *Tracker) askSets(ctx context.Context, q *question, bucket *clusterstate.Bucket) error {
	shards := make([][]int, len(bucket.Sets))
	for i := range q.claims {
		shard := haclaim.ShardOf(q.claims[i].hash, len(shards), q.byTarget)
		shards[shard] = append(shards[shard], i)
	}
	errs := make([]error, len(shards))
	var asking sync.WaitGroup
	for shard, positions := range shards {
		if len(positions) == 0 {
			continue
		}
		set := bucket.Writable(shard)
		if set == nil {
			errs[shard] = retry.Mark(quorate.Errorf(quorate.Unavailable, "shard %d of bucket %s takes no samples", shard, bucket.Range))
			continue
		}
		asking.Go(func() {
			claims, giveBack := borrowClaims(len(positions))
			defer giveBack()
			part := *q
			part.claims = claims
			for i, at := range positions {
				part.claims[i] = q.claims[at]
			}
			errs[shard] = t.askSet(ctx, &part, set.ID)
			for i, at := range positions {
				q.claims[at] = part.claims[i]
			}
		})
	}
	asking.Wait()
	return retry.Join(errs)
}

// askSet asks the leader of a set: the replica on this node, or another node's.
func (t *Tracker) askSet(ctx context.Context, q *question, set quorate.ReplicaSetID) error {
	replica, err := t.replicas.Get(set)
	if err == nil {
		var term uint64
		if term, err = termOf(ctx, replica); err == nil {
			return t.answer(ctx, q, term)
		}
	}
	if !t.router.MayForward(err) {
		return err
	}
	answer, _, err := t.router.Forward(ctx, nodeproto.MethodSetDeduplicate, router.SetRequest{Set: set, Command: q.encode()}, err)
	if err != nil {
		return err
	}
	return q.readAnswer(answer.GetFates())
}

// Register registers the handler of the questions that other nodes forward.
func (t *Tracker) Register(h nodeproto.Handlers) {
	nodeproto.MethodSetDeduplicate.Handle(h, func(ctx context.Context, _ quorate.NodeID, request []byte) ([]byte, error) {
		return t.router.Serve(request, func(replica *replicas.Replica, command []byte) (*nodeproto.SetResponse, error) {
			term, err := termOf(ctx, replica)
			if err != nil {
				return nil, err
			}
			q, giveBack, err := readQuestion(command)
			defer giveBack()
			if err != nil {
				return nil, err
			}
			if err := t.answer(ctx, q, term); err != nil {
				return nil, err
			}
			return &nodeproto.SetResponse{Fates: q.encodeAnswer()}, nil
		})
	})
}

// termOf identifies the leadership of a replica among those of all sets. It fails unless the replica leads.
func termOf(ctx context.Context, replica *replicas.Replica) (uint64, error) {
	term, err := replica.Leads(ctx)
	return uint64(replica.Set())<<32 + term, err
}

// answer judges a question on this node.
func (t *Tracker) answer(ctx context.Context, q *question, term uint64) error {
	if len(q.claims) == 0 {
		return nil
	}
	a, full := t.table.accountOf(q, term)
	defer t.table.leave(a, false)
	h := &hearing{account: a, timing: q.timing, now: t.now().UnixMilli(), imported: q.imported, noMemory: full}
	err := t.table.answer(ctx, q, h)
	return cmp.Or(err, t.storeReleased(ctx, a, h.released))
}
