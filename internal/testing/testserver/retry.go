package testserver

import (
	"errors"
	"net/http"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// retrying has the running tests that have called Allow503. A testing.TB cannot carry that itself.
var retrying sync.Map

// Allow503 makes Ask retry for the rest of a test, but not in its subtests. It is for tests of
// clusters: on a busy machine, those may elect a leader at any time.
func Allow503(t testing.TB) {
	retrying.Store(t, true)
	t.Cleanup(func() { retrying.Delete(t) })
}

// Ask sends a request once, or with Retry if the test has called Allow503. Helpers use it, so
// that a test notices when a ready node does not answer.
func Ask(t testing.TB, what string, request func() (int, string)) (status int, text string) {
	t.Helper()
	if _, allowed := retrying.Load(t); allowed {
		return Retry(t, what, request)
	}
	return request()
}

// Retry repeats a request while it is answered with 503, as clients do, and returns the
// last status and body.
func Retry(t testing.TB, what string, request func() (int, string)) (status int, text string) {
	t.Helper()
	testwait.Until(t, what, func() error {
		if status, text = request(); status == http.StatusServiceUnavailable {
			return errors.New(text)
		}
		return nil
	})
	return status, text
}
