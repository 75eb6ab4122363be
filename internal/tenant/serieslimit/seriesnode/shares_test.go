package seriesnode

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/metanode"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestATenantThatTheMapLacksIsLookedUpInAConfirmedOne(t *testing.T) {
	leader := metatest.NewCluster(t)
	client, err := metasvc.OpenClient(t.Context(), metasvc.ClientConfig{StateMachine: leader.Machine, Leader: leader, Cluster: metatest.Cluster})
	require.NoError(t, err)
	defer func() { require.NoError(t, client.Close()) }()
	require.NoError(t, client.ConfirmMap(t.Context()))
	s := &shares{config: Config{Meta: &metanode.Service{Client: client}, Now: time.Now}}

	_, err = s.current(t.Context(), "acme")
	require.Equal(t, quorate.Unavailable, quorate.KindOf(err), "no map has it, so the sender must try again")

	leader.Set(func(l *metatest.Leader) {
		l.OnConfirm = sync.OnceFunc(func() { leader.Must(t, metasvc.CreateTenant{Name: "acme", Policy: 1}) })
	})
	_, err = s.current(t.Context(), "acme")
	require.NoError(t, err)
}
