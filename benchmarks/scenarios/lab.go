package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/benchmarks"
)

// lab is where a scenario runs: a directory and the servers started in it.
type lab struct {
	quorate  string
	baseline string   // another build of it, or empty
	settings []string // lines of YAML for each deployment of Quorate
	// prometheusFlags are added to the command line of Prometheus as a peer.
	prometheusFlags []string

	dir     string
	port    int
	running []*server
	// within returns the command line that runs that of a node. Nil runs it as it is.
	within func(node int, line ...string) []string

	out      io.Writer
	printing error // the first that out answered
}

// printf prints a part of the report.
func (l *lab) printf(format string, args ...any) {
	if _, err := fmt.Fprintf(l.out, format, args...); l.printing == nil {
		l.printing = err
	}
}

// close kills what still runs and removes the directory.
func (l *lab) close() {
	l.killAll()
	os.RemoveAll(l.dir) //nolint:errcheck // a temporary directory
}

func (l *lab) killAll() {
	for _, s := range l.running {
		if s.command != nil {
			s.kill()
		}
	}
}

// part returns a lab in a folder of its own, below keep unless that is empty.
func (l *lab) part(keep, name string) *lab {
	keep = cmp.Or(keep, l.dir)
	return &lab{quorate: l.quorate, baseline: l.baseline, settings: l.settings, prometheusFlags: l.prometheusFlags, dir: filepath.Join(keep, name), port: l.port, out: l.out}
}

// loadOnce empties the lab's folder and calls load with the present time, unless that has succeeded
// before. It returns that time.
func (l *lab) loadOnce(load func(end time.Time) error) (end time.Time, err error) {
	loaded := filepath.Join(l.dir, "end")
	if text, err := os.ReadFile(loaded); err == nil && end.UnmarshalText(text) == nil {
		return end, nil
	}
	if err := errors.Join(os.RemoveAll(l.dir), os.MkdirAll(l.dir, 0o700)); err != nil {
		return end, err
	}
	end = time.Now().Truncate(time.Second)
	if err := load(end); err != nil {
		return end, err
	}
	return end, os.WriteFile(loaded, []byte(end.Format(time.RFC3339)), 0o600)
}

// writeConfig writes lines of YAML to a file, and makes its folder.
func writeConfig(path string, lines ...string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600)
}

// server is one process.
type server struct {
	name    string
	command *exec.Cmd
	http    string // base URL
	admin   string // likewise
	log     string // file
}

// startQuorate starts the server under test on the lab's one data directory
// and returns when it is ready, with the time that took. Settings are lines of
// YAML.
func (l *lab) startQuorate(ctx context.Context, settings ...string) (*server, time.Duration, error) {
	config := filepath.Join(l.dir, "quorate.yaml")
	if err := writeConfig(config, settings...); err != nil {
		return nil, 0, err
	}
	listen, admin := l.address(0, 0), l.address(0, 1)
	line := []string{
		l.quorate, "--config.file", config, "--data.dir", filepath.Join(l.dir, "data"),
		"--http.listen", listen, "--admin.listen", admin, "--peer.listen", "127.0.0.1:0",
	}
	if l.within != nil {
		line = l.within(0, line...)
	}
	return l.start(ctx, &server{name: "quorate", http: "http://" + listen, admin: "http://" + admin}, line[0], line[1:]...)
}

// start launches a server and returns when it is ready, with the time that took.
func (l *lab) start(ctx context.Context, s *server, binary string, args ...string) (*server, time.Duration, error) {
	began := time.Now()
	if err := l.launch(ctx, s, binary, args...); err != nil {
		return nil, 0, err
	}
	if err := s.ready(ctx); err != nil {
		return nil, 0, err
	}
	return s, time.Since(began), nil
}

// launch starts a server's process.
func (l *lab) launch(ctx context.Context, s *server, binary string, args ...string) error {
	s.log = filepath.Join(l.dir, fmt.Sprintf("%s-%d.log", s.name, len(l.running)))
	log, err := os.Create(s.log)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // the child has its own
	s.command = exec.CommandContext(ctx, binary, args...)
	s.command.Stdout, s.command.Stderr = log, log
	if err := s.command.Start(); err != nil {
		return err
	}
	l.running = append(l.running, s)
	return nil
}

// ready waits until a server takes writes.
func (s *server) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if err := benchmarks.WaitReady(ctx, s.http+"/-/ready"); err != nil {
		return errors.Join(err, s.explain())
	}
	return nil
}

// explain returns the end of the server's log as an error.
func (s *server) explain() error {
	text, err := os.ReadFile(s.log)
	if err != nil {
		return err
	}
	const enough = 4000
	return fmt.Errorf("log of %s: %s", s.name, text[max(0, len(text)-enough):])
}

// kill ends the process at once and waits for it.
func (s *server) kill() {
	s.command.Process.Kill() //nolint:errcheck // it may be dead
	s.command.Wait()         //nolint:errcheck // of a killed process
	s.command = nil
}

// stop ends the process in good order.
func (s *server) stop() error {
	if err := s.command.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	err := s.command.Wait()
	s.command = nil
	if err != nil {
		return errors.Join(fmt.Errorf("stop %s: %w", s.name, err), s.explain())
	}
	return nil
}

func (s *server) processes() benchmarks.Processes {
	return benchmarks.Processes{PIDs: []int{s.command.Process.Pid}}
}

// settledRSS returns the resident memory in bytes after a garbage collection
// that gives memory back.
func (s *server) settledRSS(ctx context.Context) (int64, error) {
	if s.admin != "" {
		for range 2 { // what the first frees, the second returns
			if _, err := s.call(ctx, http.MethodGet, s.admin+"/debug/pprof/heap?gc=1", nil); err != nil {
				return 0, err
			}
		}
	}
	return s.processes().RSS()
}

// call returns the body of a 2xx.
func (s *server) call(ctx context.Context, method, rawURL string, header http.Header) ([]byte, error) {
	_, body, err := fetch(ctx, method, rawURL, header, nil)
	return body, err
}

// seal seals the bucket that starts at a time and returns what the server says
// of its sets.
func (s *server) seal(ctx context.Context, start time.Time) ([]sealedSet, error) {
	target := s.admin + "/api/v1/admin/seal?timeout=10m&start=" + strconv.FormatInt(start.Unix(), 10)
	sealed, err := dataOf[struct{ Sets []sealedSet }](s.call(ctx, http.MethodPost, target, nil))
	return sealed.Sets, err
}

// sealedSet is what the seal endpoint says of one set.
type sealedSet struct {
	Samples int64 `json:"samples"`
	Bytes   int64 `json:"bytes"`
}

// query asks an instant query for its one value.
func (s *server) query(ctx context.Context, expr string, at time.Time) (float64, error) {
	values := url.Values{"query": {expr}, "time": {strconv.FormatInt(at.Unix(), 10)}, "timeout": {"2m"}, "nocache": {"1"}}
	data, err := dataOf[struct{ Result model.Vector }](s.call(ctx, http.MethodGet, s.http+"/api/v1/query?"+values.Encode(), nil))
	if err != nil {
		return 0, err
	}
	if len(data.Result) != 1 {
		return 0, fmt.Errorf("query %s: %d results, want 1", expr, len(data.Result))
	}
	return float64(data.Result[0].Value), nil
}

// diskUsage sums the lengths of the files below a directory whose name ends so.
// Files that a running server removes meanwhile do not count.
func diskUsage(dir, suffix string) (total int64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(path, suffix) {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				total += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return total, err
}
