package eraser

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/datadir/trash"
)

func answerOf(shards ...*lifecycle.OldShard) filesAnswer {
	return filesAnswer{OldFiles: lifecycle.OldFiles{Shards: shards}}
}

func TestProtocol50OldFilesStayWhileAnyReplicaOfTheirShardIsUnsound(t *testing.T) {
	one, two := quorate.NodeID{Name: "one"}, quorate.NodeID{Name: "two"}
	sound, damaged, unrelated, foreign := trash.Shard{Bucket: 1}, trash.Shard{Bucket: 2}, trash.Shard{Bucket: 3}, trash.Shard{Bucket: 4}
	first := removal{shards: map[trash.Shard]bool{sound: true, damaged: true, unrelated: true}}
	got := first.next(map[quorate.NodeID]filesAnswer{
		one: answerOf(
			&lifecycle.OldShard{Shard: sound, Trash: []string{"a"}},
			&lifecycle.OldShard{Shard: damaged, Trash: []string{"b"}},
			&lifecycle.OldShard{Shard: foreign, Trash: []string{"c"}}),
		two: answerOf(
			&lifecycle.OldShard{Shard: damaged, Obstacle: "its file is damaged"},
			&lifecycle.OldShard{Shard: unrelated, Obstacle: "it has no old files"}),
	})
	require.Equal(t, removal{
		shards:   map[trash.Shard]bool{sound: true, damaged: true},
		trash:    map[quorate.NodeID][]string{one: {"a"}},
		obstacle: "on node two, its file is damaged",
	}, got)
}

func TestProtocol50ReplicasThatAreKeptForSalvageFailAnErasure(t *testing.T) {
	_, err := remainingCopies(map[quorate.NodeID]filesAnswer{{Name: "one"}: {}, {Name: "two"}: {Unserved: 1}})
	require.Equal(t, quorate.Unavailable, quorate.KindOf(err))
	require.ErrorContains(t, err, "node two")
}
