package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/waiting"
)

// deployment is the running processes of a system.
type deployment struct {
	lab     *lab
	servers []*server
	writes  []string // the URLs of remote write
	reads   *server  // has the base URL of Prometheus' HTTP API
}

// address returns a port of a node, on loopback.
func (l *lab) address(node, port int) string {
	return "127.0.0.1:" + strconv.Itoa(l.port+clusterPorts*node+port)
}

// launch starts a process that serves HTTP on an address.
func (d *deployment) launch(ctx context.Context, name, listen, binary string, args ...string) error {
	s := &server{name: name, http: "http://" + listen}
	if err := d.lab.launch(ctx, s, binary, args...); err != nil {
		return err
	}
	d.servers = append(d.servers, s)
	return nil
}

// await waits until each process answers a path with 200 and a text. It fails if one has ended.
func (d *deployment) await(ctx context.Context, path, text string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for _, s := range d.servers {
		var ended error
		err := waiting.Until(ctx, 50*time.Millisecond, func() bool {
			body, err := s.call(ctx, http.MethodGet, s.http+path, nil)
			_, ended = s.processes().RSS()
			return ended != nil || err == nil && bytes.Contains(body, []byte(text))
		})
		if err := errors.Join(err, ended); err != nil {
			return errors.Join(fmt.Errorf("%s is not ready: %w", s.name, err), s.explain())
		}
	}
	return nil
}

func (d *deployment) processes() benchmarks.Processes {
	return (&cluster{nodes: d.servers}).processes()
}

// commandLines returns how the first process of each kind was started, with DIR for the lab's directory.
func (d *deployment) commandLines() (lines []string) {
	seen := map[string]bool{}
	for _, s := range d.servers {
		if kind, _, _ := strings.Cut(s.name, "-"); !seen[kind] {
			seen[kind] = true
			line := filepath.Base(s.command.Path) + " " + strings.Join(s.command.Args[1:], " ")
			lines = append(lines, strings.ReplaceAll(line, d.lab.dir, "DIR"))
		}
	}
	return lines
}

// settle waits for the work that goes on after the last answer. It returns the CPU time of the
// processes when they use less than a quarter of a core.
func (d *deployment) settle(ctx context.Context, lag time.Duration) (time.Duration, error) {
	const window = 500 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if err := waiting.For(ctx, lag); err != nil {
		return 0, err
	}
	for {
		before, err := d.processes().CPU()
		if err != nil {
			return 0, err
		}
		if err := waiting.For(ctx, window); err != nil {
			return 0, fmt.Errorf("wait until the processes are idle: %w", err)
		}
		if after, err := d.processes().CPU(); err != nil || after-before < window/4 {
			return after, err
		}
	}
}

// kill ends all processes at once, so that none can finish its work while another dies.
func (d *deployment) kill() {
	for _, s := range d.servers {
		s.command.Process.Kill() //nolint:errcheck // it may be dead
	}
	d.lab.killAll()
}

// blockBytesPerSample measures the blocks of a Prometheus TSDB, with their indexes.
func blockBytesPerSample(dir string) (float64, error) {
	metas, err := filepath.Glob(filepath.Join(dir, "*", "meta.json"))
	if err != nil {
		return 0, err
	}
	var size, samples int64
	for _, file := range metas {
		var meta struct{ Stats struct{ NumSamples int64 } }
		text, err := os.ReadFile(file)
		if err != nil {
			return 0, err
		}
		block, err := diskUsage(filepath.Dir(file), "")
		if err := errors.Join(err, json.Unmarshal(text, &meta)); err != nil {
			return 0, err
		}
		size, samples = size+block, samples+meta.Stats.NumSamples
	}
	if samples == 0 {
		return 0, fmt.Errorf("%s has no block", dir)
	}
	return float64(size) / float64(samples), nil
}
