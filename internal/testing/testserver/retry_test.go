package testserver

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyATestThatAllowsItRetries(t *testing.T) {
	askBusyServer := func(t *testing.T) int {
		answers := []int{http.StatusServiceUnavailable, http.StatusInternalServerError, http.StatusOK}
		status, _ := Ask(t, "an answer", func() (status int, text string) {
			status, answers = answers[0], answers[1:]
			return status, ""
		})
		return status
	}
	require.Equal(t, http.StatusServiceUnavailable, askBusyServer(t))
	Allow503(t)
	require.Equal(t, http.StatusInternalServerError, askBusyServer(t))
	t.Run("another", func(t *testing.T) { require.Equal(t, http.StatusServiceUnavailable, askBusyServer(t)) })
}
