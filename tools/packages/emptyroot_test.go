package packages

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The archive brings everything that the server needs: it runs on a root that has no other file.
func TestTheArchiveRunsOnAnEmptyRoot(t *testing.T) {
	root := t.TempDir()
	run(t, "tar", "--extract", "--strip-components=1", "--directory="+root, "--file="+theOne(t, "quorate-*-linux-amd64.tar.gz"))
	namespace := fmt.Sprintf("quorate-root-%d", os.Getpid())
	addNamespace(t, namespace)
	inside := func(args ...string) []string {
		return append([]string{"netns", "exec", namespace, "chroot", root, "/quorate"}, args...)
	}
	var log strings.Builder
	server := exec.Command("ip", inside("--data.dir=./data")...)
	server.Stderr = &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	await(t, "a server that is ready", func() error {
		return exec.CommandContext(t.Context(), "ip", inside("ctl", "ready")...).Run()
	})
	write, query := firstLines(t)
	run(t, "ip", "netns", "exec", namespace, "sh", "-c", write+" && "+query)
}
