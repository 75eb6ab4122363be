package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// The last good copy is never removed (PROTOCOL 16), and what nobody could agree
// to is not begun.
func TestWhichRepairsAreRefused(t *testing.T) {
	member := func(id quorate.ReplicaID) metasvc.Member { return metasvc.Member{Replica: id} }
	for name, tc := range map[string]struct {
		state   metasvc.ReplicaSetState
		members []quorate.ReplicaID
		old     quorate.ReplicaID
		well    []quorate.ReplicaID
		refused string
	}{
		"one of three is broken":            {metasvc.ReplicaSetOpen, []quorate.ReplicaID{1, 2, 3}, 3, []quorate.ReplicaID{1, 2}, ""},
		"two of three are broken":           {metasvc.ReplicaSetOpen, []quorate.ReplicaID{1, 2, 3}, 3, []quorate.ReplicaID{1}, "no majority"},
		"the last good one":                 {metasvc.ReplicaSetOpen, []quorate.ReplicaID{1, 2, 3}, 1, []quorate.ReplicaID{1}, "last copy"},
		"sealed, one good copy is left":     {metasvc.ReplicaSetSealed, []quorate.ReplicaID{1, 2, 3}, 3, []quorate.ReplicaID{1}, ""},
		"sealed, the last good copy":        {metasvc.ReplicaSetSealed, []quorate.ReplicaID{1, 2, 3}, 1, []quorate.ReplicaID{1}, "last copy"},
		"sealed, no good copy":              {metasvc.ReplicaSetSealed, []quorate.ReplicaID{1, 2}, 1, nil, "last copy"},
		"a set of one":                      {metasvc.ReplicaSetOpen, []quorate.ReplicaID{1}, 1, []quorate.ReplicaID{1}, ""},
		"a set of one that is broken":       {metasvc.ReplicaSetSealed, []quorate.ReplicaID{1}, 1, nil, "nothing to copy"},
		"a set that never formed":           {metasvc.ReplicaSetForming, []quorate.ReplicaID{1, 2, 3}, 1, []quorate.ReplicaID{2, 3}, "forming"},
		"a replica is lacking, all is well": {metasvc.ReplicaSetOpen, []quorate.ReplicaID{1, 2}, 0, []quorate.ReplicaID{1, 2}, ""},
	} {
		set := &metasvc.ReplicaSet{ID: 7, State: tc.state}
		var replicas []Replica
		for _, id := range tc.members {
			set.Members = append(set.Members, member(id))
			r := Replica{ReplicaStatus: ReplicaStatus{Replica: id, Serving: "log", Broken: "disk"}, Role: RoleVoter}
			if slices.Contains(tc.well, id) {
				r.Broken = ""
			}
			replicas = append(replicas, r)
		}
		err := checkRepair(set, member(tc.old), replicas)
		if tc.refused == "" && err != nil || tc.refused != "" && (err == nil || !strings.Contains(err.Error(), tc.refused)) {
			t.Errorf("%s: %v, want %q", name, err, tc.refused)
		}
	}
}
