package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// buildQuorate returns the path of the server's binary. Go's build cache makes
// a build that changes nothing take about a second.
func buildQuorate(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("QUORATE_BINARY"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "quorate")
	build(t, "..", "go", "build", "-o", path, "./cmd/quorate")
	return path
}

// lastRelease is the commit from which users upgrade.
const lastRelease = "9e269477"

// buildLastRelease returns the path of that release's server. It needs the repository's history.
func buildLastRelease(t *testing.T) string {
	t.Helper()
	return buildRelease(t, lastRelease, "QUORATE_RELEASED_BINARY")
}

// buildRelease returns the path of a commit's server, or the one that an environment variable names.
func buildRelease(t *testing.T, commit, variable string) string {
	t.Helper()
	if path := os.Getenv(variable); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "..", "git", "archive", "-o", filepath.Join(dir, "source.tar"), commit)
	build(t, dir, "tar", "-xf", "source.tar")
	build(t, dir, "go", "build", "-o", "released", "./cmd/quorate")
	return filepath.Join(dir, "released")
}

// buildPrometheus returns the paths of the real Prometheus' binaries. A first
// build takes minutes.
func buildPrometheus(t *testing.T) (prometheus, promtool string) {
	t.Helper()
	prometheus, promtool = os.Getenv("QUORATE_PROMETHEUS"), os.Getenv("QUORATE_PROMTOOL")
	if prometheus != "" && promtool != "" {
		return prometheus, promtool
	}
	dir := t.TempDir()
	build(t, "../tools/prometheus", "./build.sh", dir)
	return filepath.Join(dir, "prometheus"), filepath.Join(dir, "promtool")
}

// buildVmagent returns the path of the real vmagent's binary. A first build takes
// a minute.
func buildVmagent(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("QUORATE_VMAGENT"); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "../tools/vmagent", "./build.sh", dir)
	return filepath.Join(dir, "vmagent")
}

// buildVmalert returns the path of the real vmalert's binary, which shares most packages with
// vmagent.
func buildVmalert(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("QUORATE_VMALERT"); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "../tools/vmagent", "./build.sh", dir, "vmalert")
	return filepath.Join(dir, "vmalert")
}

func build(t *testing.T, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v in %s: %v\n%s", cmd.Args, dir, err, out)
	}
}
