package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/base/version"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// output is a standard error that may be read while it is written.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// testServer is a server in this process, with its data in a temporary directory.
type testServer struct {
	address string
	stderr  *output
	// stop ends the server and returns the error of run.
	stop func() error
}

// startServer starts a server on free ports and waits until it listens.
func startServer(t *testing.T, args ...string) testServer {
	t.Helper()
	restoreGOMAXPROCS(t)
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	var stderr output
	ended := make(chan error, 1)
	go func() {
		ended <- run(ctx, append([]string{
			"--data.dir=" + t.TempDir() + "/data", "--http.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0", "--peer.listen=127.0.0.1:0", "--log.format=json",
		}, args...), io.Discard, &stderr, exitInTest)
	}()

	var address string
	listening := regexp.MustCompile(`"http":"(127\.0\.0\.1:\d+)"`)
	testwait.For(t, "the server to say where it listens", func() bool {
		select {
		case err := <-ended:
			t.Fatalf("it ended: %v\n%s", err, &stderr)
		default:
		}
		m := listening.FindStringSubmatch(stderr.String())
		if m != nil {
			address = m[1]
		}
		return m != nil
	})
	return testServer{address, &stderr, func() error {
		stop()
		return <-ended
	}}
}

func TestAServerRunsUntilItIsToldToStop(t *testing.T) {
	s := startServer(t)
	ctx, address, stderr := t.Context(), s.address, s.stderr
	testwait.Until(t, "the server to be ready", func() error {
		_, err := fetch(ctx, "http://"+address+"/-/ready")
		return err
	})
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	testwait.For(t, "the server to read its configuration again", func() bool {
		return strings.Contains(stderr.String(), `"msg":"configuration reloaded"`)
	})
	metrics, err := fetch(ctx, "http://"+address+"/metrics")
	if err != nil {
		t.Error(err)
	}
	if log := stderr.String(); strings.Contains(log, `"level":"WARN"`) || strings.Contains(log, `"level":"ERROR"`) {
		t.Errorf("a first start that goes well complains:\n%s", log)
	}
	for _, name := range []string{"go_goroutines", "process_cpu_seconds_total", "go_build_info", "quorate_raft_groups"} {
		if !strings.Contains(metrics, "\n"+name) {
			t.Errorf("/metrics lacks %s", name)
		}
	}
	for _, label := range []string{`,version="` + version.Number + `"} 1`, `,version="v` + version.Number + `"} 1`} {
		if !strings.Contains(metrics, label) {
			t.Errorf("no build info in /metrics ends with %s", label)
		}
	}

	if err := s.stop(); err != nil {
		t.Errorf("run ended with %v", err)
	}
	if !strings.Contains(stderr.String(), `"msg":"stopped"`) {
		t.Errorf("it does not say that it has stopped:\n%s", stderr)
	}
}

func TestAServerThatWaitsForItsClusterEndsWhenItIsToldTo(t *testing.T) {
	restoreGOMAXPROCS(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var stderr output
	ended := make(chan error, 1)
	go func() {
		ended <- run(ctx, []string{
			"--data.dir=" + t.TempDir(), "--http.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0", "--peer.listen=127.0.0.1:0",
			"--cluster.join=127.0.0.1:1", "--cluster.expect=2",
		}, io.Discard, &stderr, exitInTest)
	}()
	testwait.For(t, "the server to wait for its cluster", func() bool { return strings.Contains(stderr.String(), "waiting for a cluster") })
	stop()
	if err := <-ended; err != nil {
		t.Errorf("run ended with %v\n%s", err, &stderr)
	}
}

func fetch(ctx context.Context, url string) (body string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", errors.Join(errors.New(url+" answers "+resp.Status), err)
	}
	return string(text), err
}

func TestLogsHaveTheLevelAndFormatAskedFor(t *testing.T) {
	var text, lines bytes.Buffer
	settings := config.Default()
	settings.Log.Level = "warn"
	plain := newLogger(config.NewLive(settings, nil), &text)
	plain.Info("quiet")
	plain.Warn("loud", "set", 7)
	if got := text.String(); strings.Contains(got, "quiet") || !strings.Contains(got, "level=WARN msg=loud set=7\n") {
		t.Errorf("text: %q", got)
	}
	settings.Log = config.Log{Level: "debug", Format: "json"}
	structured := newLogger(config.NewLive(settings, nil), &lines)
	structured.Debug("detail", "set", 7)
	var line map[string]any
	if err := json.Unmarshal(lines.Bytes(), &line); err != nil || line["msg"] != "detail" || line["set"] != 7.0 {
		t.Errorf("json: %q: %v", &lines, err)
	}
}

func TestGOMAXPROCSIsRaisedUnlessTheEnvironmentSaysOtherwise(t *testing.T) {
	restoreGOMAXPROCS(t)
	for _, c := range []struct {
		environment  string
		before, want int
	}{
		{"", 1, 2},
		{"", 2, 3},
		{"", 64, 65},
		{"2", 2, 2},
	} {
		runtime.GOMAXPROCS(c.before)
		raiseGOMAXPROCS(c.environment)
		if got := runtime.GOMAXPROCS(0); got != c.want {
			t.Errorf("with GOMAXPROCS=%q in the environment and %d cores: %d, want %d", c.environment, c.before, got, c.want)
		}
	}
}

func restoreGOMAXPROCS(t *testing.T) {
	t.Helper()
	before := runtime.GOMAXPROCS(0)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}
