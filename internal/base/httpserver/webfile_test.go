package httpserver

import (
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// grafana is a user whose password is secret.
const grafana = "basic_auth_users:\n  grafana: $2b$05$kx4.SoBrX1RpMf9DBRo38.61qhFJIGhYYb8J9HUBrJLSFpX.Vntd6\n"

func webConfig(t *testing.T, content string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "web.yml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAChangedWebConfigurationCountsAfterASecond(t *testing.T) {
	path := webConfig(t, grafana)
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		f, err := openWebFile(path, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			content string
			users   []string
			logged  string
		}{
			{grafana, []string{"grafana"}, ""},
			{strings.Replace(grafana, "grafana", "bob", 1), []string{"bob"}, ""},
			{"basic_auth_users: {bob: x}", []string{"bob"}, "too short"},
			{"", []string{"bob"}, "the file is empty"},
			{grafana, []string{"grafana"}, ""},
			{"# no users", nil, ""},
		} {
			before := f.settings()
			if err := os.WriteFile(path, []byte(step.content), 0o600); err != nil {
				t.Fatal(err)
			}
			if f.settings() != before {
				t.Errorf("%q: the file was read again at once", step.content)
			}
			log.Reset()
			for range 3 { // one error is logged once
				<-time.NewTimer(webFileEvery).C
				f.settings()
			}
			if users := slices.Collect(maps.Keys(f.settings().Users)); !slices.Equal(users, step.users) {
				t.Errorf("%q: the users are %q, want %q", step.content, users, step.users)
			}
			if strings.Count(log.String(), "\n") > 1 || !strings.Contains(log.String(), step.logged) || (step.logged == "") != (log.Len() == 0) {
				t.Errorf("%q: logged %q, want %q", step.content, &log, step.logged)
			}
		}
	})
}

func TestAnInvalidWebConfigurationPreventsTheStart(t *testing.T) {
	_, err := Listen(t.Context(), Config{Name: "http.listen", Address: "127.0.0.1:0", WebConfigFile: webConfig(t, "nonsense: 1"), Connections: connections(t, 0), Logger: slog.New(slog.DiscardHandler)})
	if err == nil || !strings.Contains(err.Error(), "nonsense") {
		t.Errorf("Listen: %v", err)
	}
}

func TestHeadersAndRateLimitOfTheWebConfiguration(t *testing.T) {
	s := serve(t, Config{WebConfigFile: webConfig(t, grafana+"http_server_config: {headers: {X-Frame-Options: deny}}\nrate_limit: {burst: 2, interval: 1h}\n")}, echo())
	var got []int
	for _, remoteWrite := range []string{"", "", "", "0.1.0"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.Address()+"/api/query", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Prometheus-Remote-Write-Version", remoteWrite)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
		if got = append(got, answer.StatusCode); answer.StatusCode == http.StatusOK && answer.Header.Get("X-Frame-Options") != "deny" {
			t.Errorf("the headers are %v", answer.Header)
		}
	}
	if !slices.Equal(got, []int{200, 200, 429, 503}) {
		t.Errorf("with a burst of 2, the answers are %v", got)
	}
}

func BenchmarkWebSettings(b *testing.B) {
	path := filepath.Join(b.TempDir(), "web.yml")
	if err := os.WriteFile(path, []byte(grafana), 0o600); err != nil {
		b.Fatal(err)
	}
	f, err := openWebFile(path, slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	b.ReportAllocs()
	for b.Loop() {
		if err := f.admit(w, r); err != nil {
			b.Fatal(err)
		}
	}
}
