package space

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/metasvc"
)

func TestLevelsOfSpaceHaveAMargin(t *testing.T) {
	limits := Limits{Low: 1000, Full: 500, Reserve: 100}
	for _, c := range []struct {
		free         int64
		before, want metasvc.Space
	}{
		{1000, metasvc.SpaceAmple, metasvc.SpaceAmple},
		{999, metasvc.SpaceAmple, metasvc.SpaceLow},
		{1124, metasvc.SpaceLow, metasvc.SpaceLow},
		{1125, metasvc.SpaceLow, metasvc.SpaceAmple},
		{499, metasvc.SpaceAmple, metasvc.SpaceFull},
		{561, metasvc.SpaceFull, metasvc.SpaceFull},
		{562, metasvc.SpaceFull, metasvc.SpaceLow},
		{99, metasvc.SpaceAmple, metasvc.SpaceExhausted},
		{111, metasvc.SpaceExhausted, metasvc.SpaceExhausted},
		{112, metasvc.SpaceExhausted, metasvc.SpaceFull},
		{0, metasvc.SpaceLow, metasvc.SpaceExhausted},
	} {
		if got := limits.level(c.free, c.before); got != c.want {
			t.Errorf("%d bytes after %v are %v, want %v", c.free, c.before, got, c.want)
		}
	}
	if got := (Limits{}).level(0, metasvc.SpaceAmple); got != metasvc.SpaceAmple {
		t.Errorf("without limits an empty disk is %v", got)
	}
}

func TestTheClaimsOfSealsAddUp(t *testing.T) {
	s := &Meter{limits: Limits{Full: 100}}
	s.free.Store(1000)
	release := s.Claim(400)
	s.Claim(400)
	require.False(t, s.Spares(150))
	release()
	require.True(t, s.Spares(150))
}

func TestTheMetadataStopLast(t *testing.T) {
	for free, want := range map[int64][2]bool{100: {false, false}, 25: {true, false}, 24: {true, true}} {
		s, err := NewMeter("", Limits{Reserve: 100}, func(string) (int64, error) { return free, nil }, slog.New(slog.DiscardHandler), nil)
		require.NoError(t, err)
		require.Equal(t, want, [2]bool{s.Exhausted(), s.MetaExhausted()}, "%d bytes are free", free)
	}
}
