package deleter

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/metatest"
)

// noPeers fail a test that calls them.
type noPeers struct{ nodeproto.Peers }

func TestCleaningTombstonesAsksNobodyForASetThatIsNoLongerOpen(t *testing.T) {
	machine := metatest.RichState(t)
	client, err := metasvc.OpenClient(t.Context(), metasvc.ClientConfig{StateMachine: machine, Leader: metatest.NewLeader(machine)})
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.ConfirmMap(t.Context()))
	meta, m := router.ClientMeta{Client: client}, client.Map()
	d := New(Config{Router: router.New(router.Config{Meta: meta, Peers: noPeers{}}), Meta: meta})
	sealed := 0
	for id := range quorate.ReplicaSetID(100) {
		if set := m.Set(id); set != nil {
			if set.State != metasvc.ReplicaSetSealed {
				continue
			}
			sealed++
		}
		require.NoError(t, d.cleanShard(t.Context(), m, router.Shard{Base: &metasvc.ReplicaSet{ID: id, State: metasvc.ReplicaSetOpen}}, 1))
	}
	require.Positive(t, sealed)
}
