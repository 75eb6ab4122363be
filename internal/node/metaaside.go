package node

import (
	"context"
	"errors"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// setMetaAside keeps the node's metadata replica closed if it has diverged from its group
// (PROTOCOL 34). The node's map came from that replica, so it goes too.
func (n *Node) setMetaAside(s *metaService) error {
	replica := n.identity.MetaReplica
	if replica == 0 {
		return nil
	}
	if diverged, err := n.host.Diverged(quorate.MetaReplicaSet, replica); err != nil || !diverged {
		return err
	}
	n.logger.Warn("this node's metadata replica has diverged from its group, and will be replaced", "replica", replica)
	s.aside.Store(uint64(replica))
	n.holdsMeta.Store(false)
	// Any of its sets may be one that only the abandoned metadata know.
	return errors.Join(n.host.Doubt(quorate.NodeID{}), n.forgetMap())
}

// asideBeat reports a metadata replica that is set aside as broken, so that the leader
// removes it from the group.
func (s *metaService) asideBeat() []metasvc.SetBeat {
	replica := quorate.ReplicaID(s.aside.Load())
	if replica == 0 {
		return nil
	}
	return []metasvc.SetBeat{{Set: quorate.MetaReplicaSet, Replica: replica, Broken: true, Why: "it has diverged from its group"}}
}

// awaitMetaRemoval waits until a metadata replica that is set aside is no longer a member,
// and then moves it to the trash. Until then, its directory tells held members that they
// need not wait for it.
func (n *Node) awaitMetaRemoval(ctx context.Context) error {
	s := n.meta
	replica := quorate.ReplicaID(s.aside.Load())
	if replica == 0 {
		return nil
	}
	for m := s.client.Map(); m.Cluster == nil || votes(m.Cluster, replica); {
		var err error
		if m, err = s.client.AwaitMap(ctx, m); err != nil {
			return err
		}
	}
	if err := n.identity.HoldMeta(n.settings.DataDir, 0); err != nil {
		return err
	}
	s.aside.Store(0)
	s.left = replica
	return n.discardLeft()
}
