//go:build arm64emu

package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/shelltext"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const arm64Settings = `
buckets: {shards: 1}
log: {format: json}
`

// On arm64, Go fuses multiplications with additions, converts large floats to other integers, and
// computes NaNs of another sign. The server's assembly for amd64 is replaced by Go there.
// None of this may change what a replica stores.
func TestAnArm64NodeAgreesWithTwoOfAmd64(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Fatalf("this machine is %s, and would run no node of amd64", runtime.GOARCH)
	}
	c := newCluster(t, 3, arm64Settings)
	amd, arm := c.nodes[0], c.nodes[2]
	arm.binary = emulateArm64(t)
	c.found(t)

	// A set returns to its preferred leader after ten seconds. If that comes before the seal, the next day is tried.
	day, lastDay := midnight().AddDate(0, 0, -7), midnight().AddDate(0, 0, -2)
	for _, builder := range []*server{arm, amd} {
		for built := false; !built; day = day.AddDate(0, 0, 1) {
			if day.After(lastDay) {
				t.Fatalf("%s has not kept the leadership until any seal", builder.name())
			}
			built = c.writeAndSeal(t, day, builder) == builder
		}
	}

	// Each processor decodes the files of the other, and computes their summaries again.
	for _, s := range c.nodes {
		s.terminate(t)
	}
	t.Log("amd64 verifies the files of arm64:", mustRun(t, arm.dir, amd.binary, "verify", "data"))
	t.Log("arm64 verifies the files of amd64:", mustRun(t, amd.dir, arm.binary, "verify", "data"))
}

// emulateArm64 returns a script that runs the server for arm64 under qemu. A first build takes minutes.
func emulateArm64(t *testing.T) string {
	t.Helper()
	qemu, err := exec.LookPath("qemu-aarch64")
	if err != nil {
		t.Fatalf("install Debian's package qemu-user: %v", err)
	}
	binary := os.Getenv("QUORATE_ARM64_BINARY")
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "quorate-arm64")
		build(t, "..", "env", "GOARCH=arm64", "CGO_ENABLED=0", "go", "build", "-o", binary, "./cmd/quorate")
	}
	script := filepath.Join(t.TempDir(), "quorate")
	if err := os.WriteFile(script, []byte("#!/bin/sh\nexec "+shelltext.Line(qemu, binary)+` "$@"`+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return script
}

// writeAndSeal fills a past day and seals it under a leader. It compares the nodes with the samples in
// memory, in delta blocks, and sealed. It returns the node that has built the file.
func (c *cluster) writeAndSeal(t *testing.T, day time.Time, leader *server) (builder *server) {
	t.Helper()
	sent := newAwkwardDay(t, day)
	// Every node parses some requests. Each round after the first is out of order.
	for round, s := range c.nodes {
		sent.send(t, s, round, len(c.nodes))
		if round == 0 {
			c.lead(t, leader)
			c.flush(t)
		}
	}
	c.awaitEqualReplicas(t, 3)
	c.compareAnswers(t, "in memory", sent)
	c.flush(t)
	c.awaitEqualReplicas(t, 3)
	c.compareAnswers(t, "flushed", sent)

	c.lead(t, leader)
	set := sealDay(t, leader, day)
	if set.Samples != sent.count() {
		t.Errorf("the sealed set has %d samples, but %d were sent", set.Samples, sent.count())
	}
	builder = c.checkSealReports(t, set)
	sealedHashes(t, c.nodes)
	c.compareAnswers(t, "sealed", sent)
	t.Logf("%s has built the file of %d samples, with the checksum %s", builder.name(), set.Samples, set.Checksum)
	return builder
}

func (c *cluster) flush(t *testing.T) {
	t.Helper()
	for _, s := range c.nodes {
		postRetrying(t, s.adminURL("flush"), "")
	}
}

// sealedSet is what POST /api/v1/admin/seal says of one set.
type sealedSet struct {
	Set      uint64
	Samples  int
	Checksum string
}

func sealDay(t *testing.T, s *server, day time.Time) sealedSet {
	t.Helper()
	status, body := post(t, s.adminURL("seal?start="+url.QueryEscape(day.Format(time.RFC3339))))
	var sealed struct{ Data struct{ Sets []sealedSet } }
	if err := json.Unmarshal(body, &sealed); err != nil || len(sealed.Data.Sets) != 1 {
		t.Fatalf("seal: %d %s", status, body)
	}
	return sealed.Data.Sets[0]
}

// checkSealReports checks what each node has computed for a seal, and waits until it serves the file.
// Two equal reports are enough for a seal, and the API then shows theirs for all. So this reads the logs.
func (c *cluster) checkSealReports(t *testing.T, set sealedSet) (builder *server) {
	t.Helper()
	for _, s := range c.nodes {
		var report sealReport
		testwait.For(t, fmt.Sprintf("%s to report the seal of set %d", s.name(), set.Set), func() bool {
			report = s.sealReport(t, set.Set)
			return report.Checksum != ""
		})
		if !strings.HasPrefix(set.Checksum, report.Checksum) {
			t.Errorf("set %d is sealed with the checksum %s, but %s has computed %s", set.Set, set.Checksum, s.name(), report.Checksum)
		}
		if report.Built {
			builder = s
		}
		testwait.Until(t, fmt.Sprintf("%s to serve the file of set %d", s.name(), set.Set), func() error {
			return s.servesSealed(t, set.Set)
		})
	}
	if builder == nil {
		t.Fatalf("no node reports the file of set %d", set.Set)
	}
	return builder
}

// sealReport is a node's log line about its part in a seal. It has the first 8 bytes of the checksum.
type sealReport struct {
	Msg      string
	Set      uint64
	Checksum string
	Built    bool
}

// sealReport returns the node's last report of a set's seal, or the zero value.
func (s *server) sealReport(t *testing.T, set uint64) (last sealReport) {
	t.Helper()
	for line := range strings.Lines(string(s.log(t))) {
		var r sealReport
		if json.Unmarshal([]byte(line), &r) == nil && r.Msg == "seal reported" && r.Set == set {
			last = r
		}
	}
	return last
}

func (s *server) servesSealed(t *testing.T, set uint64) error {
	t.Helper()
	type replica struct {
		Set    uint64
		Sealed bool
	}
	var replicas []replica
	if err := s.adminData(t, "checksums", &replicas); err != nil {
		return err
	}
	if !slices.Contains(replicas, replica{Set: set, Sealed: true}) {
		return fmt.Errorf("its replicas are %+v", replicas)
	}
	return nil
}

// compareAnswers checks that each node returns the bits that were sent, and that all give the same answers
// from them. It asks for no function that multiplies: as in Prometheus, its last bit depends on the processor.
func (c *cluster) compareAnswers(t *testing.T, state string, sent awkwardDay) {
	t.Helper()
	for _, s := range c.nodes {
		for _, d := range differentSamples(sent.samples(), sent.readSamples(t, s)) {
			t.Errorf("%s, samples of %s: %s", state, s.name(), d)
		}
		for _, d := range differentSamples(sent.exemplars(), sent.readExemplars(t, s)) {
			t.Errorf("%s, exemplars of %s: %s", state, s.name(), d)
		}
	}
	end := fmt.Sprint(sent.start.AddDate(0, 0, 1).Unix())
	for _, function := range []string{"sum_over_time", "min_over_time", "max_over_time", "count_over_time", "changes", "resets"} {
		query := params("query", function+"("+floatMetric+"[1d])", "time", end)
		want := ask(t, c.nodes[0].url(""), "/api/v1/query", query)
		if want.Status != "success" || isEmpty(want) {
			t.Fatalf("%s, %s: %+v", state, function, want)
		}
		for _, s := range c.nodes[1:] {
			if d := difference(function, want.Data, ask(t, s.url(""), "/api/v1/query", query).Data); d != "" {
				t.Errorf("%s, %s differs from %s: %s", state, s.name(), c.nodes[0].name(), d)
			}
		}
	}
}
