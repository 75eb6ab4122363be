package timetext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParse(t *testing.T) {
	for want, texts := range map[int64][]string{
		1797811200000:   {"1797811200", "1797811200000", "2026-12-21", "2026-12-21T00:00", "2026-12-21 00:00:00", "2026-12-21T01:00:00+01:00"},
		1797811200123:   {"1797811200.123", "1797811200123", "2026-12-21T00:00:00.123Z"},
		946684800000:    {"946684800000", "2000-01-01"},
		253402300799000: {"253402300799", "9999-12-31T23:59:59Z"},
		-1500:           {"-1.5"},
	} {
		for _, text := range texts {
			got, err := Parse(text)
			require.NoError(t, err)
			require.Equal(t, want, got, text)
		}
	}
	for text, want := range map[string]string{
		"": Forms, "NaN": Forms, "2026-13-01": Forms, "1797811200000000": "microseconds", "1797811200000000000": "nanoseconds",
		"-Inf": "out of the range", "9223309901257974": "out of the range",
	} {
		_, err := Parse(text)
		require.ErrorContains(t, err, want, text)
	}
}
