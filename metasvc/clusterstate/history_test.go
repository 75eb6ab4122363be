package clusterstate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProtocol43TheMetadataKeepTheNewestPointOfEachOtherHistory(t *testing.T) {
	t.Parallel()
	s := New()
	s.Cluster = &Cluster{Format: HistoryFormat}
	applies := func(c interface{ apply(*State, uint64) any }) bool {
		_, done := c.apply(s, 1).(IntentResult)
		return done
	}
	fork := func(number uint64, cause ForkCause, state ForkState) Fork {
		return Fork{Point: PointID{Number: number}, Cause: cause, State: state}
	}
	require.True(t, applies(AnnouncePoint{Point: PointID{Number: 5}}))
	require.True(t, applies(AnnouncePoint{Point: PointID{Number: 5}}), "a repetition")
	require.False(t, applies(AnnouncePoint{Point: PointID{Number: 5, Hash: 1}}), "a deposed leader")

	require.True(t, applies(KeepFork{Fork: fork(9, ForkRollback, ForkKept), Next: 77}))
	require.False(t, applies(AnnouncePoint{Point: PointID{Number: 10}}), "it would seem to have the writes of point 9")
	require.True(t, applies(AnnouncePoint{Point: PointID{History: 77, Number: 10}}))
	for _, number := range []uint64{11, 9, 11} {
		require.True(t, applies(KeepFork{Fork: fork(number, ForkRollback, ForkKept), Next: 78}))
	}
	require.Equal(t, []Fork{fork(11, ForkRival, ForkKept)}, s.Cluster.History.Forks)
	require.Equal(t, HistoryID(77), s.Cluster.History.ID)

	require.True(t, applies(ChangeFork{Fork: fork(11, ForkRival, ForkTaking)}))
	require.True(t, applies(KeepFork{Fork: fork(13, ForkRival, ForkKept), Next: 79}))
	require.Len(t, s.Cluster.History.Forks, 2)
	require.True(t, applies(ChangeFork{Fork: fork(11, ForkRival, ForkEnded)}))
	require.Equal(t, []Fork{fork(13, ForkRival, ForkKept)}, s.Cluster.History.Forks, "nobody has taken its last writes")
}
