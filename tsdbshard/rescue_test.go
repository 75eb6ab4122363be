package tsdbshard_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard"
	"github.com/quorate/quorate/tsdbshard/chunk"
	"github.com/quorate/quorate/tsdbshard/rescue"
)

func lostByRescue(t *testing.T, r *tsdbshard.DamagedReplica) string {
	t.Helper()
	cfg, payload, index, log := r.Remains()
	survey, err := rescue.SurveyBlocks(t.Context(), cfg, payload, index)
	require.NoError(t, err)
	bounds := quorate.Bounds{Version: 1, Range: quorate.TimeRange{End: 1000}, State: quorate.SetOpen}
	cfg.Dir = "/new"
	rescued, err := rescue.New(t.Context(), survey, cfg, bounds.Range)
	require.NoError(t, err)
	last := survey.Index
	for _, e := range log {
		require.NoError(t, rescued.Apply(e, e.Index != last+1))
		last = e.Index
	}
	const founded = 1000
	payload, err = rescued.Finish(t.Context(), bounds, founded)
	require.NoError(t, err)
	require.NoError(t, rescued.Close())
	return r.LacksIn(cfg.Dir, payload, founded)
}

func lostBySalvage(t *testing.T, r *tsdbshard.DamagedReplica) (lost string, reported []error) {
	t.Helper()
	cfg, payload, index, log := r.Remains()
	s, err := rescue.NewSalvage(cfg, func(err error) { reported = append(reported, err) })
	require.NoError(t, err)
	defer s.Close()
	last, err := s.Load(t.Context(), payload, index)
	require.NoError(t, err)
	for _, e := range log {
		s.Apply(e, e.Index != last+1)
		last = e.Index
	}
	_, _, err = s.Finish()
	require.NoError(t, err)
	found := map[string][]chunk.Sample{}
	require.NoError(t, s.Each(1, 0, func(series *tsdbshard.SalvagedSeries) error {
		name := series.Labels.String()
		for _, run := range series.Runs {
			found[name] = append(found[name], tsdbshard.ReadAll(t, run.Iterator(nil))...)
		}
		return nil
	}))
	return r.Lacks(found), reported
}

// The blocks have a1 b1 | a2 c2 | a3 d3, and the entries of the log a4 | e5 | f6 | e7 | a8 e8 g8 | c9.
func TestProtocol37RescueAndSalvageKeepWhatIsProven(t *testing.T) {
	for name, tc := range map[string]struct {
		damage  tsdbshard.Damage
		lost    string
		leftOut int // includes the samples with wrong refs
	}{
		"nothing":                                 {},
		"an entry without new series":             {tsdbshard.Damage{Entry: 4}, "a4", 1},
		"an entry without new series, unchecked":  {tsdbshard.Damage{Entry: 4, Unchecked: true}, "a4 e7 a8 e8", 5},
		"an entry with a new series":              {tsdbshard.Damage{Entry: 5}, "e5 e7 a8 e8", 4},
		"an entry with a new series, unchecked":   {tsdbshard.Damage{Entry: 5, Unchecked: true}, "e5 e7 a8 e8", 5},
		"a later entry, unchecked":                {tsdbshard.Damage{Entry: 6, Unchecked: true}, "f6", 2},
		"a block":                                 {tsdbshard.Damage{Blocks: []int{1}}, "a2 c2 c9", 2},
		"a block, unchecked":                      {tsdbshard.Damage{Blocks: []int{1}, Unchecked: true}, "a2 c2 e7 a8 e8 c9", 6},
		"a block before a stale batch":            {tsdbshard.Damage{Blocks: []int{1}, Stale: true}, "a2 c2 c9", 2},
		"the manifest":                            {tsdbshard.Damage{Manifest: true}, "", 0},
		"the manifest, unchecked":                 {tsdbshard.Damage{Manifest: true, Unchecked: true}, "", 0},
		"the manifest before a stale batch":       {tsdbshard.Damage{Manifest: true, Stale: true}, "e7 a8 e8", 4},
		"the manifest and a block between others": {tsdbshard.Damage{Manifest: true, Blocks: []int{1}}, "a2 c2 c9", 2},
		"the manifest before an early batch":      {tsdbshard.Damage{Manifest: true, Early: true, Unchecked: true}, "e7 a8 e8", 5},
		"the manifest and the last block":         {tsdbshard.Damage{Manifest: true, Blocks: []int{2}}, "a3 d3 e7 a8 e8", 4},
	} {
		t.Run(name+"/rescue", func(t *testing.T) {
			require.Equal(t, tc.lost, lostByRescue(t, tsdbshard.NewDamagedReplica(t, tc.damage)))
		})
		t.Run(name+"/salvage", func(t *testing.T) {
			lost, reported := lostBySalvage(t, tsdbshard.NewDamagedReplica(t, tc.damage))
			require.Equal(t, tc.lost, lost)
			if tc.leftOut == 0 {
				require.Empty(t, reported)
				return
			}
			require.Contains(t, fmt.Sprint(reported), fmt.Sprintf("%d samples of the log are left out", tc.leftOut))
		})
	}
}

func TestProtocol37RescueAndSalvageAgreeAndNeverMistakeASeries(t *testing.T) {
	for _, blocks := range [][]int{nil, {0}, {1}, {2}, {0, 2}, {0, 1, 2}} {
		for _, entry := range []int64{0, 4, 5} {
			for flags := range 8 {
				d := tsdbshard.Damage{Blocks: blocks, Entry: entry, Unchecked: flags&1 != 0, Stale: flags&2 != 0, Manifest: flags&4 != 0}
				r := tsdbshard.NewDamagedReplica(t, d)
				lost, _ := lostBySalvage(t, r)
				require.Equal(t, lost, lostByRescue(t, r), "%+v", d)
			}
		}
	}
}

func TestProtocol37ADeletionAfterALossIsMatchedAgain(t *testing.T) {
	require.Equal(t, "a1 b1", lostByRescue(t, tsdbshard.NewReplicaWithADeletion(t)))
}

func TestProtocol37NoGuardKeepsOutWhatTheReplicaHasStored(t *testing.T) {
	r := tsdbshard.NewReplicaWithAGuard(t)
	lost, _ := lostBySalvage(t, r)
	require.Empty(t, lost)
	r.LoseBlocks()
	require.Equal(t, "a10", lostByRescue(t, r))
}
