package replicas

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster/retry"
	"github.com/quorate/quorate/raftset"
)

// A deletion goes to the leader too, whoever is asked.
func TestTheErrorOfAGroupNamesItsSetOnce(t *testing.T) {
	err := (&Replica{set: 3}).classify(&raftset.NotLeaderError{Set: 3})
	if !retry.IsRetriable(err) || strings.Count(err.Error(), "set 3") != 1 {
		t.Errorf("the error is %q", err)
	}
}
