package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// writeDeltas writes some deltas, and returns the time of the last: jobs has grown by 13 then.
func writeDeltas(t *testing.T, s *server) time.Time {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	ago := func(seconds int64) int64 { return now.UnixMilli() - 1000*seconds }
	line := fmt.Sprintf(`{"metric":{"__name__":"jobs"},"values":[3,3,7],"timestamps":[%d,%d,%d],"start_timestamps":[%d,%d,%d],"deltas":true}`,
		ago(40), ago(30), ago(0), ago(50), ago(40), ago(10))
	testwait.Until(t, "deltas to be stored", every(time.Second/2, func() error {
		if status, text := postText(t, s.url("/api/v1/import"), line); status != http.StatusNoContent {
			return fmt.Errorf("%d %s", status, text)
		}
		return nil
	}))
	return now
}

func TestPrometheusCountsDeltasThatComeWithTheirStarts(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	now := writeDeltas(t, s)
	binary, _ := buildPrometheus(t)
	start := func(dir, configuration, features string) string {
		address := testport.FreeAddress(t)
		if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(configuration), 0o600); err != nil {
			t.Fatal(err)
		}
		startProcess(t, "prometheus", dir, binary, "--web.listen-address="+address, "--web.enable-remote-write-receiver", "--enable-feature="+features).
			waitReady(t, "http://"+address+"/-/ready")
		return "http://" + address
	}
	await := func(url, q string, want float64) {
		testwait.Until(t, q, every(100*time.Millisecond, func() error {
			if got, err := number(t, url, q, now); err != nil || got != want {
				return errors.Join(err, fmt.Errorf("%v, want %v", got, want))
			}
			return nil
		}))
	}
	forward := func(name, to, more string) {
		mustPost(t, s.adminURL("forwarders/set?from=start&name="+name),
			fmt.Sprintf("{url: '%s/api/v1/write', write_relabel_configs: [{target_label: by, replacement: %s}], %s}", to, name, more))
	}

	dir := t.TempDir()
	mustRun(t, dir, s.binary, "export", "--url="+s.address, "--output=data", "--from="+seconds(now.Add(-time.Minute)), "--to="+seconds(now.Add(time.Second)))
	await(start(dir, "", "use-start-timestamps"), "increase(jobs[1m])", 13)

	reads := fmt.Sprintf("remote_read: [{url: %q, read_recent: true}]", s.url("/api/v1/read?chunks=any"))
	await(start(t.TempDir(), reads, "use-start-timestamps"), "increase(jobs[1m])", 13)

	// A zero replaces no delta, but comes before each one that follows a gap.
	injecting := start(t.TempDir(), "", "created-timestamp-zero-ingestion")
	forward("zeros", injecting, "protobuf_message: io.prometheus.write.v2.Request")
	await(injecting, `sum_over_time(jobs{by="zeros"}[1m])`, 13)
	await(injecting, `count_over_time(jobs{by="zeros"}[1m])`, 5)
	forward("default", injecting, "")
	await(injecting, `count_over_time(jobs{by="default"}[1m])`, 3)
	testwait.Until(t, "the status to name the forwarder", every(time.Second/2, func() error {
		if _, text := get(t, s.adminURL("problems"), "", nil); !strings.Contains(string(text), "Forwarder default has sent samples without their start timestamps") {
			return errors.New(string(text))
		}
		return nil
	}))
}
