package eraser

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/datadir/trash"
)

// removeOldFiles has all nodes delete the files that sealed sets have replaced, in the buckets where a tenant
// has deleted series. The trash of other buckets may be the only way back from another tenant's mistake.
// It returns the nodes whose trash has other files, which may be the last copies of their samples.
func (e *Eraser) removeOldFiles(ctx context.Context, tenant quorate.TenantID) ([]Copy, error) {
	buckets, err := e.bucketsOf(ctx, tenant)
	if err != nil {
		return nil, err
	}
	round := removal{shards: make(map[trash.Shard]bool)}
	for _, b := range buckets {
		if !e.cfg.Client.Map().MayHaveDeletedFrom(b, tenant) {
			continue
		}
		for shard := range b.Sets {
			round.shards[trash.Shard{Bucket: b.ID, Number: shard}] = true
		}
	}
	for began := time.Now(); len(round.shards) > 0; {
		answers, err := e.filesCall().askAll(ctx, &e.cfg, func(node quorate.NodeID) filesRequest { return filesRequest{Trash: round.trash[node]} })
		if err != nil {
			return nil, err
		}
		if round = round.next(answers); round.obstacle == "" {
			continue
		}
		if time.Since(began) > patience {
			return nil, quorate.Errorf(quorate.Unavailable, "%s; repeat the request later, and see quorate ctl status", round.obstacle)
		}
		if err := pause(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", round.obstacle, err)
		}
	}
	answers, err := e.filesCall().askAll(ctx, &e.cfg, func(quorate.NodeID) filesRequest { return filesRequest{Last: true} })
	if err != nil {
		return nil, err
	}
	return remainingCopies(answers)
}

// removal is one round of removeOldFiles.
type removal struct {
	// shards may have old files on some node. A shard that had none is not looked at again, so that later
	// seals cannot keep an erasure going.
	shards map[trash.Shard]bool
	// trash has the entries that each node may delete.
	trash map[quorate.NodeID][]string
	// obstacle says why some old files must stay for now, or is empty.
	obstacle string
}

// next returns the round that follows from the answers of all nodes.
func (r removal) next(answers map[quorate.NodeID]filesAnswer) removal {
	next := removal{shards: make(map[trash.Shard]bool), trash: make(map[quorate.NodeID][]string)}
	obstacles := make(map[trash.Shard]string)
	for node, answer := range answers {
		for _, s := range answer.Shards {
			if r.shards[s.Shard] && (s.InUse || len(s.Trash) > 0) {
				next.shards[s.Shard] = true
			}
			if s.Obstacle != "" {
				obstacles[s.Shard] = fmt.Sprintf("on node %s, %s", node.Name, s.Obstacle)
			}
		}
	}
	for node, answer := range answers {
		for _, s := range answer.Shards {
			switch {
			case !next.shards[s.Shard]:
			case obstacles[s.Shard] != "":
				next.obstacle = obstacles[s.Shard]
			default:
				next.trash[node] = append(next.trash[node], s.Trash...)
			}
		}
	}
	return next
}

// remainingCopies judges the last answers of all nodes. Only an operator may give up what is kept for salvage (PROTOCOL 37).
func remainingCopies(answers map[quorate.NodeID]filesAnswer) (copies []Copy, _ error) {
	for node, answer := range answers {
		if answer.Unserved > 0 {
			return nil, quorate.Errorf(quorate.Unavailable, "node %s keeps replicas for salvage, which may have them: import or discard those as quorate ctl status says, and repeat the request", node.Name)
		}
		if answer.TrashUntil != 0 {
			copies = append(copies, Copy{Kind: "trash", Name: node.Name, Until: quorate.FormatTime(answer.TrashUntil)})
		}
	}
	slices.SortFunc(copies, func(a, b Copy) int { return cmp.Compare(a.Name, b.Name) })
	return copies, nil
}
