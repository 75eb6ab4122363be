package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/base/httpserver"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestAStopAnswersQueriesUnderWayAndLaterOnes(t *testing.T) {
	s, begun := newStatus(t.Context()), make(chan struct{})
	server := httptest.NewServer(s.interruptible(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(begun)
		<-r.Context().Done()
		w.Header().Set("Content-Encoding", "gzip")
		w.WriteHeader(499)
		_, _ = io.WriteString(w, "query was canceled")
	})))
	defer server.Close()
	go func() {
		<-begun
		s.interrupt()
	}()
	for _, when := range []string{"under way", "later"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		if answer.Body.Close() != nil || err != nil || answer.StatusCode != http.StatusServiceUnavailable ||
			!strings.Contains(string(text), "the server is stopping") || strings.Contains(string(text), "canceled") {
			t.Errorf("a query %s got %s %q, %v", when, answer.Status, text, err)
		}
	}
}

func TestAStopWaitsForWritesUnderWay(t *testing.T) {
	t.Parallel()
	connections, err := httpserver.NewConnections(0, nil)
	if err != nil {
		t.Fatal(err)
	}
	server, err := httpserver.Listen(t.Context(), httpserver.Config{
		Name: "http.listen", Address: "127.0.0.1:0", Connections: connections, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	l := &listeners{public: server, status: newStatus(t.Context())}
	begun, finish := make(chan struct{}), make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		close(begun)
		<-finish
		w.WriteHeader(http.StatusNoContent)
	})
	server.Handle(mux)
	served := make(chan error, 1)
	go func() { served <- server.Serve(context.WithoutCancel(t.Context())) }()
	drained := make(chan error, 1)
	go func() {
		<-begun
		go func() {
			<-l.status.interrupting.Done()
			close(finish)
		}()
		drained <- l.drain(context.WithoutCancel(t.Context()))
	}()
	if code, _ := (testserver.Server{HTTP: server.Address()}).Request(t, http.MethodPost, "/api/v1/write", http.NoBody); code != http.StatusNoContent {
		t.Errorf("the write got %d", code)
	}
	if err := errors.Join(<-drained, <-served); err != nil {
		t.Error(err)
	}
}

func TestAReloadIsAnsweredAndCounted(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.WebConfigFile = filepath.Join(t.TempDir(), "web.yml")
	configureWeb := func(text string) {
		if err := os.WriteFile(s.HTTP.WebConfigFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configureWeb("http_server_config: {http2: false}")
	wanted, broken := s, error(nil)
	n := startNodeWith(t, s, Options{Live: config.NewLive(s, func() (config.Config, error) { return wanted, broken })})

	successful := func() string {
		_, text := n.client().Request(t, http.MethodGet, "/metrics", nil)
		_, after, _ := strings.Cut(text, "\nquorate_config_last_reload_successful ")
		return after[:1]
	}
	wanted.Log.Level, wanted.NodeName = "warn", "other"
	code, text := n.client().RequestAdmin(t, http.MethodPost, "/-/reload", nil)
	if want := "log.level is warn now, and was info\nnode_name stays node-1 until a restart; the configuration says other\n"; code != http.StatusOK || text != want {
		t.Errorf("got %d %q, want %q", code, text, want)
	}
	if got := successful(); got != "1" {
		t.Errorf("the metric says %s after a success", got)
	}
	labels := map[string]string{"__name__": "m", "job": "a"}
	if code, text := n.client().Write(t, "", labels, prompb.Sample{Timestamp: testserver.Now().UnixMilli()}); code != http.StatusNoContent {
		t.Fatalf("write: %d %s", code, text)
	}
	wanted.Query.MaxSamples, wanted.Write.MaxLabelNames = 1000, 1
	code, text = n.client().RequestAdmin(t, http.MethodPost, "/-/reload", nil)
	if code != http.StatusOK || !strings.Contains(text, "query.max_samples is 1000 now") {
		t.Errorf("got %d %q", code, text)
	}
	if code, text := n.client().Request(t, http.MethodGet, "/api/v1/query?query=count_over_time(vector(1)[1h:1s])", nil); code != http.StatusUnprocessableEntity {
		t.Errorf("a query beyond the new limit got %d %q", code, text)
	}
	if code, text := n.client().Write(t, "", labels, prompb.Sample{Timestamp: testserver.Now().UnixMilli()}); code != http.StatusBadRequest || !strings.Contains(text, "over the limit of 1") {
		t.Errorf("a series that is beyond the new limit, and was stored before, got %d %q", code, text)
	}
	if code, text := n.client().RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/delete_series", nil); code != http.StatusBadRequest {
		t.Errorf("a deletion of nothing got %d %q", code, text)
	}
	if _, text := n.client().Request(t, http.MethodGet, "/metrics", nil); !strings.Contains(text, `quorate_query_requests_total{code="400",endpoint="admin_tsdb_delete_series"} 1`) {
		t.Error("after a reload, requests to the admin listener are not counted")
	}
	configureWeb("tls_server_config: {cert_file: a, key_file: b}")
	code, text = n.client().RequestAdmin(t, http.MethodPost, "/-/reload", nil)
	if want := "http.web_config_file stays plain HTTP until a restart; the configuration says HTTPS\n"; code != http.StatusOK || !strings.HasSuffix(text, want) {
		t.Errorf("got %d %q, want %q", code, text, want)
	}
	broken = errors.New("quorate.yml:3: query.timeout: \"2x\" is not a duration")
	code, text = n.client().RequestAdmin(t, http.MethodPost, "/-/reload", nil)
	if code != http.StatusInternalServerError || !strings.Contains(text, broken.Error()) {
		t.Errorf("got %d %q", code, text)
	}
	if got := successful(); got != "0" {
		t.Errorf("the metric says %s after a failure", got)
	}
	if code, text := n.client().Request(t, http.MethodPost, "/-/reload", nil); code != http.StatusNotFound || !strings.Contains(text, "admin.listen") {
		t.Errorf("the public listener, whose admin endpoints are off, answers %d", code)
	}
}
