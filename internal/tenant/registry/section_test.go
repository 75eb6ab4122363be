package registry

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLimitsThatAReleaseAcceptedGetAWarning(t *testing.T) {
	for name, c := range map[string]struct{ limit, applied, warning string }{
		"an ambiguous number": {"ingestion_rate: 150.000", "{ingestion_rate 150}", "overrides.a: ingestion_rate: 150.000 is read as 150"},
		"an invalid entry":    {"blocked_queries: [{pattern: up}, {patern: down}]", `{blocked_queries [{"pattern":"up"}]}`, "the entry on line 1 is ignored"},
		"no list":             {"limits_per_label_set: many", "", "the list on line 1 is ignored"},
		"no valid entry":      {"blocked_queries: [{patern: down}]", "", "the entry on line 1 is ignored"},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := ParseFile("tenants.yml", []byte("overrides: {a: {"+c.limit+"}}"))
			require.NoError(t, err)
			require.Equal(t, "["+c.applied+"]", fmt.Sprint(f.Tenants["a"].Limits))
			require.Len(t, f.Doubts(), 1)
			require.Contains(t, f.Doubts()[0], c.warning)
		})
	}
	_, err := ParseFile("tenants.yml", []byte("limits: {blocked_queries: [{patern: down}]}"))
	require.ErrorContains(t, err, "patern", "no release accepted it outside overrides")
}
