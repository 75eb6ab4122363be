package problems

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/retentionreport"
)

func TestTenantsReadNeitherCommandsNorClientsInTheProblemsOfRetentions(t *testing.T) {
	cut := []retentionreport.Reader{{Identity: retentionreport.Identity{Text: "dashboard of another team"}}}
	f := finder{Picture: Picture{Retentions: []retentionreport.Finding{
		{ID: 1, Name: "acme", Unconfirmed: &retentionreport.Unconfirmed{Own: true, Policies: []string{"week"}, Report: &retentionreport.Report{CutShort: cut}}},
		{ID: 2, Name: "globex", Unconfirmed: &retentionreport.Unconfirmed{Own: true}},
	}}}
	f.retentionEffects()
	require.Contains(t, f.list[0].Effect, "of another team")
	require.Equal(t, "quorate ctl retention confirm --tenant=acme && quorate ctl retention confirm --policy=week", f.list[0].Command)
	require.Contains(t, f.list[1].Effect, "cannot be counted")

	own := ForTenants(f.list, only(1))
	require.Len(t, own, 1)
	require.NotContains(t, own[0].Effect, "of another team")
	require.Empty(t, own[0].Command)
}

func TestALongFilterThatMatchesNothingIsAProblem(t *testing.T) {
	misspelt := []string{`{site="habour"}:1d`}
	f := finder{Picture: Picture{Retentions: []retentionreport.Finding{{ID: 1, Name: "acme", Unmatched: misspelt}}}}
	f.retentionEffects()
	require.Len(t, f.list, 1)
	require.Contains(t, f.list[0].Effect, `The filter {site="habour"}:1d keeps nothing.`)
	require.Empty(t, ForTenants(f.list, only(1))[0].Command)
}
