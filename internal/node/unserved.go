package node

import (
	"context"
	"path/filepath"

	"github.com/quorate/quorate/internal/ops/problems"
)

// unserved returns which samples the node has and does not serve, or nil if there are none.
func (n *Node) unserved(ctx context.Context) *problems.Unserved {
	found, err := n.replicas.Unserved(ctx)
	if err == nil && len(found.Unknown)+len(found.Kept)+len(found.SealedSince)+len(found.Nameless) == 0 {
		return nil
	}
	u := &problems.Unserved{Dir: n.absoluteDir(), Nameless: found.Nameless}
	if err != nil {
		u.Failure = err.Error()
	}
	for _, r := range found.Unknown {
		u.Unknown = append(u.Unknown, r.Set)
	}
	for _, r := range found.Kept {
		if r.IsOutvoted() {
			u.Outvoted = append(u.Outvoted, r.Set)
		} else {
			u.Kept = append(u.Kept, r.Set)
		}
	}
	for _, r := range found.SealedSince {
		u.SealedSince = append(u.SealedSince, r.Set)
	}
	return u
}

// absoluteDir returns the data directory as commands in another directory need it.
func (n *Node) absoluteDir() string {
	if dir, err := filepath.Abs(n.settings.DataDir); err == nil {
		return dir
	}
	return n.settings.DataDir
}
