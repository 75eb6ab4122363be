package admin

import (
	"testing"
	"time"

	"github.com/quorate/quorate/metasvc"
)

func TestThePlanShowsChangesOfTheMetadataGroup(t *testing.T) {
	list := listActions([]metasvc.Action{{Loop: metasvc.LoopMeta, Why: "add a learner"}, {Loop: metasvc.LoopMeta, Command: metasvc.GiveUpMeta{}}})
	if len(list) != 2 || list[0].Command != onMetaGroup || list[1].Command == onMetaGroup || list[1].Command == "" {
		t.Errorf("planned are %+v", list)
	}
}

func TestNodesThatWereOnlyAnsweredWereNotHeard(t *testing.T) {
	if beats := heard([]metasvc.Heartbeat{{Confirmed: time.Now()}, {Received: time.Now()}}); len(beats) != 1 {
		t.Errorf("heard are %v", beats)
	}
}
