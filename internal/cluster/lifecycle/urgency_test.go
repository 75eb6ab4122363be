package lifecycle

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/metasvc"
)

func TestNewerSealsDoNotStarveOlderOnes(t *testing.T) {
	of := func(what work, id setID, state metasvc.ReplicaSetState) task {
		return task{what: what, set: &metasvc.ReplicaSet{ID: id, State: state}}
	}
	want := []task{
		of(workOpen, 9, metasvc.ReplicaSetForming), of(workOpen, 3, metasvc.ReplicaSetOpen),
		of(workSwap, 4, metasvc.ReplicaSetSealed),
		of(workSeal, 5, metasvc.ReplicaSetOpen), of(workSeal, 8, metasvc.ReplicaSetOpen),
		of(workOpenSealed, 2, metasvc.ReplicaSetSealed), of(workOpenSealed, 1, metasvc.ReplicaSetSealed),
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortFunc(got, byUrgency)
	require.Equal(t, want, got)
}
