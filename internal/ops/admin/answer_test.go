package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDataAreSentAgainOnlyIfTheyHaveChanged(t *testing.T) {
	ask := func(data, etag string) *httptest.ResponseRecorder {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Header.Set("If-None-Match", etag)
		w := httptest.NewRecorder()
		respond(w, r, data, nil)
		return w
	}
	first := ask("a", "")
	etag := first.Header().Get("ETag")
	if first.Code != http.StatusOK || !strings.Contains(first.Body.String(), `"data":"a"`) || etag == "" {
		t.Fatalf("%d %s with the ETag %q", first.Code, first.Body, etag)
	}
	if again := ask("a", etag); again.Code != http.StatusNotModified || again.Body.Len() > 0 {
		t.Errorf("asked again: %d %s", again.Code, again.Body)
	}
	if changed := ask("b", etag); changed.Code != http.StatusOK || !strings.Contains(changed.Body.String(), `"data":"b"`) {
		t.Errorf("after a change: %d %s", changed.Code, changed.Body)
	}
}
