package main

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// silentNode takes requests and never answers.
type silentNode struct{}

func (silentNode) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestCtlSaysThatAnUnansweredRequestMayGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		flags := adminFlags{client: &http.Client{Transport: silentNode{}}}
		flags.URL = baseURL{Scheme: "http", Host: "127.0.0.1:9242"}

		_, err := flags.exchange(t.Context(), http.MethodPost, "seal", nil)

		require.ErrorContains(t, err, "127.0.0.1:9242: the node has not answered within 10 minutes, and may still carry out the request")
	})
}
