package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// Agents and alert rules that ask once a minute use the connection that they
// have. The long form waits for the whole minute.
func TestClientsThatAskOnceAMinuteKeepTheirConnections(t *testing.T) {
	s := startServer(t, "")
	clients, interval, rounds := inForm(40, 800), inForm(time.Second, time.Minute), inForm(3, 6)
	var failures atomic.Int64
	var asking sync.WaitGroup
	for i := range clients {
		asking.Go(func() {
			pause(t.Context(), interval*time.Duration(i)/time.Duration(clients))
			if err := keepAsking(t.Context(), s, interval, rounds); err != nil {
				failures.Add(1)
				t.Logf("client %d: %v", i, err)
			}
		})
	}
	asking.Wait()
	t.Logf("clients=%d interval=%v requests=%d errors=%d", clients, interval, clients*rounds, failures.Load())
	if failures.Load() > 0 {
		t.Errorf("%d of %d clients failed", failures.Load(), clients)
	}
}

// keepAsking sends queries on one connection. It is no http.Client, which would
// open another where the server has closed the first, and hide that.
func keepAsking(ctx context.Context, s *server, interval time.Duration, rounds int) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return err
	}
	defer c.Close()
	answers := bufio.NewReader(c)
	for round := range rounds {
		if round > 0 {
			pause(ctx, interval)
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url("/api/v1/query?query=vector(1)"), http.NoBody)
		if err != nil {
			return err
		}
		if err := req.Write(c); err != nil {
			return fmt.Errorf("request %d: %w", round, err)
		}
		answer, err := http.ReadResponse(answers, req)
		if err != nil {
			return fmt.Errorf("answer %d: %w", round, err)
		}
		body, err := io.ReadAll(answer.Body)
		if err := errors.Join(err, answer.Body.Close()); err != nil {
			return fmt.Errorf("answer %d: %w", round, err)
		}
		if answer.StatusCode != http.StatusOK || answer.Close {
			return fmt.Errorf("answer %d is %s, the last of the connection: %t: %s", round, answer.Status, answer.Close, body)
		}
	}
	return nil
}

func TestAServerOf256FilesAnswersThroughAFloodOfConnections(t *testing.T) {
	s := &server{binary: filepath.Join(t.TempDir(), "limited"), dir: t.TempDir(), address: testport.FreeAddress(t), admin: testport.FreeAddress(t), peer: "127.0.0.1:0"}
	script := "#!/bin/sh\nulimit -n 256\nexec " + buildQuorate(t) + ` "$@"` + "\n"
	for path, content := range map[string]string{s.binary: script, filepath.Join(s.dir, "quorate.yml"): ""} {
		if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.start(t)
	s.waitReady(t, s.url("/-/ready"))
	for name, begins := range map[string]string{
		"that ask nothing":          "",
		"that stop in a header":     "GET /api/v1/query HTTP/1.1\r\nHost: ",
		"that stop within a body":   "POST /api/v1/write HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n1",
		"that idle after an answer": "GET /-/healthy HTTP/1.1\r\nHost: localhost\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			for range 400 {
				c, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.address)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				// The server may have closed it already, which is its right.
				_, _ = io.WriteString(c, begins)
			}
			http.DefaultClient.CloseIdleConnections() // a probe has a connection of its own
			testwait.Until(t, "the probes to be answered", every(100*time.Millisecond, func() error {
				return errors.Join(probe(t.Context(), s.url("/-/healthy")), probe(t.Context(), s.url("/-/ready")), probe(t.Context(), "http://"+s.admin+"/-/ready"))
			}))
			if s.hasExited() {
				t.Fatal("the server is gone")
			}
		})
	}
	// The server answers 503 until it has seen that the last flood's connections are closed.
	testwait.Until(t, "a query to be answered after the floods", every(100*time.Millisecond, func() error {
		return probe(t.Context(), s.url("/api/v1/query?query=1"))
	}))
}

func probe(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s", url, answer.Status)
	}
	return errors.Join(err, answer.Body.Close())
}

func TestANodeThatWaitsForItsClusterAnswersProbes(t *testing.T) {
	c := &cluster{join: testport.FreeAddress(t)}
	s := c.newNode(t, 1, "")
	s.peer = c.join
	s.args = append(s.args, "--cluster.expect=2")
	s.start(t)
	testwait.Until(t, "the node to answer", every(20*time.Millisecond, func() error { return probe(t.Context(), s.url("/-/healthy")) }))
	for _, address := range []string{s.address, s.admin} {
		testwait.Until(t, "what the node waits for", every(20*time.Millisecond, func() error {
			if status, body := get(t, "http://"+address+"/-/ready", "", nil); status != http.StatusServiceUnavailable || !strings.Contains(string(body), "cluster") {
				return fmt.Errorf("%s/-/ready: %d %s; want 503 and what it waits for", address, status, body)
			}
			return nil
		}))
	}
	if r := runTool(t, s.dir, s.binary, "ctl", "ready", "--url=http://"+s.admin); r.code != 1 || !strings.Contains(r.stderr, "cluster") {
		t.Errorf("ctl ready ends with %d: %s", r.code, r.stderr)
	}
}
