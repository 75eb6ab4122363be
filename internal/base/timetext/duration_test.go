package timetext_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/timetext"
)

func TestADurationIsReadAsItIsWritten(t *testing.T) {
	for text, want := range map[string]time.Duration{"1d12h": 36 * time.Hour, "100y": 100 * 365 * 24 * time.Hour, "forever": timetext.Forever} {
		got, err := timetext.ParseDuration(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, text, timetext.Duration(got))
	}
	_, err := timetext.ParseDuration("never")
	require.Error(t, err)
}
