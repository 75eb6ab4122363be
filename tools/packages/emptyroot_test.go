package packages

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The archive and the image bring everything that the server needs: each runs on a root that
// has no other file.
func TestTheArchiveAndTheImageRunOnAnEmptyRoot(t *testing.T) {
	t.Run("archive", func(t *testing.T) {
		c := container{root: t.TempDir(), user: "0:0", command: []string{"/quorate", "--data.dir=./data"}, ready: []string{"/quorate", "ctl", "ready"}}
		run(t, "tar", "--extract", "--strip-components=1", "--directory="+c.root, "--file="+theOne(t, "quorate-*-linux-amd64.tar.gz"))
		c.writeAndQuery(t)
	})
	t.Run("image", func(t *testing.T) {
		image := unpackImage(t)
		roots, err := os.ReadFile(image.root + "/etc/ssl/certs/ca-certificates.crt")
		if err != nil || !x509.NewCertPool().AppendCertsFromPEM(roots) {
			t.Errorf("the image has no root certificates: %v", err)
		}
		image.writeAndQuery(t)
	})
}

// container is a root directory with the command that runs in it.
type container struct {
	root, user     string
	command, ready []string
}

// unpackImage does what the instructions of the Dockerfile say.
func unpackImage(t *testing.T) container {
	t.Helper()
	context := filepath.Join(built(t), "container")
	dockerfile, err := os.ReadFile(filepath.Join(context, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	c := container{root: t.TempDir()}
	parse := func(text string) (command []string) {
		if err := json.Unmarshal([]byte(text), &command); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return command
	}
	for line := range strings.Lines(strings.ReplaceAll(string(dockerfile), "${TARGETARCH}", "amd64")) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch instruction {
		case "COPY":
			words := strings.Fields(rest)
			from, to := words[len(words)-2], c.root+words[len(words)-1]
			run(t, "mkdir", "--parents", filepath.Dir(to))
			run(t, "cp", "--recursive", filepath.Join(context, from), to)
			if owner, found := strings.CutPrefix(words[0], "--chown="); found {
				run(t, "chown", "--recursive", owner, to)
			}
		case "USER":
			c.user = rest
		case "ENTRYPOINT":
			c.command = parse(rest)
		case "CMD":
			c.command = append(c.command, parse(rest)...)
		case "HEALTHCHECK":
			_, command, _ := strings.Cut(rest, "CMD ")
			c.ready = parse(command)
		}
	}
	return c
}

// writeAndQuery starts the command in a network of its own, and runs the first lines of the
// README there.
func (c container) writeAndQuery(t *testing.T) {
	t.Helper()
	if err := os.Chmod(c.root, 0o755); err != nil {
		t.Fatal(err)
	}
	namespace := fmt.Sprintf("quorate-root-%d", os.Getpid())
	addNamespace(t, namespace)
	inside := func(command []string) []string {
		return append([]string{"netns", "exec", namespace, "env", "PATH=/usr/bin:/usr/sbin", "chroot", "--userspec=" + c.user, c.root}, command...)
	}
	var log strings.Builder
	server := exec.Command("ip", inside(c.command)...)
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
		return exec.CommandContext(t.Context(), "ip", inside(c.ready)...).Run()
	})
	for _, line := range firstLines(t) {
		out := run(t, "ip", "netns", "exec", namespace, "sh", "-c", line)
		if strings.Contains(line, "query=") && !strings.Contains(out, `"value":[`) {
			t.Errorf("%s finds nothing:\n%s", line, out)
		}
	}
}
