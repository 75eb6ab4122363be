package predecessor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

func TestProtocol32OnlyANodeThatMayHaveAPredecessorListensForIt(t *testing.T) {
	older, own := quorate.ClusterID{1}, quorate.ClusterID{2}
	for name, c := range map[string]struct {
		address     string
		own, caller quorate.ClusterID
		company     bool
		want        quorate.ClusterID
		waits       time.Duration
		ends        bool
	}{
		"a new node on loopback":       {address: "127.0.0.1:1"},
		"a new node beyond loopback":   {address: "node-1:9241", waits: listenFor},
		"a successor":                  {address: "node-1:9241", caller: older, want: older, waits: time.Second},
		"a successor that has joined":  {address: "node-1:9241", own: older, caller: older, want: older, waits: time.Second},
		"a successor that has founded": {address: "node-1:9241", own: own, caller: older, waits: listenFor, ends: true},
		"a cluster that has grown":     {address: "node-1:9241", own: own, caller: older, company: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var failure error
				w := NewWatch(Config{
					Name: "node-1", Address: c.address, Cluster: func() quorate.ClusterID { return c.own },
					Alone: func() bool { return !c.company }, Fail: func(reason error) { failure = reason },
				})
				called := make(chan struct{})
				time.AfterFunc(time.Second, func() {
					defer close(called)
					if !c.caller.IsZero() {
						w.Called(quorate.NodeID{Name: "node-2"}, c.caller)
					}
				})
				began := time.Now()
				got, err := w.Await(t.Context())
				require.NoError(t, err)
				require.Equal(t, c.want, got)
				require.Equal(t, c.waits, time.Since(began))
				<-called
				require.Equal(t, c.ends, failure != nil, failure)
			})
		})
	}
}
