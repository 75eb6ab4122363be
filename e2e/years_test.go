package e2e

import (
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"
)

const (
	yearsSeries  = 50
	yearsSamples = 96 // of a series and day
)

// writeDays writes a block for each of the days before today, the last of which ended
// two days ago.
func writeDays(t *testing.T, dir string, today time.Time, days int, value float64) {
	t.Helper()
	first := today.AddDate(0, 0, -days-2)
	for day := range days {
		w, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), dir, (24 * time.Hour).Milliseconds())
		if err != nil {
			t.Fatal(err)
		}
		app := w.Appender(t.Context())
		for i := range yearsSeries {
			lset := labels.FromStrings(labels.MetricName, "requests_total", "instance", fmt.Sprintf("host-%d:9100", i), "job", "node")
			for n := range yearsSamples {
				at := first.AddDate(0, 0, day).Add(time.Duration(n) * 24 * time.Hour / yearsSamples)
				if _, err := app.Append(0, lset, at.UnixMilli(), value+float64(n)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := app.Commit(); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// peak is the most that a process had at a time.
type peak struct {
	pages int // of memory
	files int
}

// look takes in what a process has now, which is nothing once it has exited.
func (m *peak) look(p *process) {
	proc := filepath.Join("/proc", strconv.Itoa(p.cmd.Process.Pid))
	if files, err := os.ReadDir(filepath.Join(proc, "fd")); err == nil {
		m.files = max(m.files, len(files))
	}
	if text, err := os.ReadFile(filepath.Join(proc, "statm")); err == nil {
		var size, resident int
		if _, err := fmt.Sscan(string(text), &size, &resident); err == nil {
			m.pages = max(m.pages, resident)
		}
	}
}

func (m *peak) mebibytes() int { return m.pages * os.Getpagesize() >> 20 }

// More than a year of daily blocks goes into a server in one command, which needs no
// more memory and files for the last of them than for the first.
func TestYearsAreImportedInOneGo(t *testing.T) {
	t.Parallel()
	today, days := midnight(), inForm(30, 400)
	blocks := t.TempDir()
	writeDays(t, blocks, today, days, 1)
	s := startServer(t, "buckets: {retention: 500d}\n")
	importing := func(days int, args ...string) {
		t.Helper()
		start := time.Now()
		p := startProcess(t, "import", s.dir, s.binary, append([]string{"import", "--url=" + s.url("")}, args...)...)
		var serving, own peak
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for !p.hasExited() {
			serving.look(s.process)
			own.look(p)
			select {
			case <-p.exited:
			case <-tick.C:
			}
		}
		summary := string(p.log(t))
		if p.cmd.ProcessState.ExitCode() != 0 {
			t.Fatalf("the import exits with code %d", p.cmd.ProcessState.ExitCode())
		}
		if n := field(t, summary, "samples"); n != days*yearsSeries*yearsSamples || field(t, summary, "refused") != 0 {
			t.Errorf("%d samples are written: %s", n, summary)
		}
		t.Logf("%d daily blocks in %.0f s; the server had up to %d MiB and %d files, the import %d MiB and %d files",
			days, time.Since(start).Seconds(), serving.mebibytes(), serving.files, own.mebibytes(), own.files)
		if serving.files > 1500 || serving.mebibytes() > 1024 || own.files > 100 || own.mebibytes() > 256 {
			t.Error("that is not bounded")
		}
	}
	importing(days, blocks)
	sums := func(when string, want int) {
		t.Helper()
		query := fmt.Sprintf("sum(sum_over_time(requests_total[%dd]))", days+4)
		if _, body := get(t, s.url(""), "/api/v1/query", url.Values{"query": {query}}); !strings.Contains(string(body), fmt.Sprintf("%q", strconv.Itoa(want))) {
			t.Errorf("%s the sum is %s, want %d", when, body, want)
		}
	}
	wrong := days * yearsSeries * (yearsSamples + yearsSamples*(yearsSamples-1)/2)
	sums("imported,", wrong)

	// The last tenth with other values.
	corrected := t.TempDir()
	writeDays(t, corrected, today, days/10, 2)
	importing(days/10, "--replace", "--admin-url=http://"+s.admin, corrected)
	sums("corrected,", wrong+days/10*yearsSeries*yearsSamples)
}
