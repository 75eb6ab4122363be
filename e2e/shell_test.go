package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// shellTimeout limits the wait for a command or its effect. It is longer than other waits, because
// the servers run with their default intervals, some of which are a minute.
const shellTimeout = 4 * testwait.Deadline

// shell is a bash into which a test pastes commands, as a reader of the docs does. It keeps its
// directory, variables and background jobs until the test ends.
type shell struct {
	input  io.Writer
	output *os.File
	reader *bufio.Reader // of output
}

// startShell starts a shell in an empty home directory, with programs on its PATH by name. If the
// test fails, it shows the ends of the files */*.log.
func startShell(t *testing.T, programs map[string]string) *shell {
	t.Helper()
	home, bin := t.TempDir(), t.TempDir()
	for name, path := range programs {
		if err := os.Symlink(path, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	output, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash")
	cmd.Dir, cmd.Stdout, cmd.Stderr = home, writer, writer
	cmd.Env = []string{"HOME=" + home, "PATH=" + bin + ":" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the shell and its jobs are killed as one group
	input, err := cmd.StdinPipe()
	if err := errors.Join(err, cmd.Start(), writer.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = errors.Join(syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait(), output.Close()) // Wait reports the kill
		if t.Failed() {
			logs, _ := filepath.Glob(filepath.Join(home, "*", "*.log"))
			for _, file := range logs {
				t.Logf("the end of %s:\n%s", filepath.Base(file), (&process{logFile: file}).logTail(t))
			}
		}
	})
	s := &shell{input: input, output: output, reader: bufio.NewReader(output)}
	// A test that times out runs no cleanup, but its end closes the shell's input.
	s.paste(t, `trap 'kill -9 -$$' EXIT; trap 'echo "exit code $?"' ERR`)
	return s
}

// killNotice is what bash prints at some time after a job was killed.
var killNotice = regexp.MustCompile(`(?m)^bash: line \d+: +\d+ Killed .*\n`)

// paste runs commands. It returns their standard output and error, and a line for each that failed.
func (s *shell) paste(t *testing.T, commands string) string {
	t.Helper()
	_, err := fmt.Fprintf(s.input, "{\n%s\n} </dev/null; printf '\\0'\n", commands)
	if err := errors.Join(err, s.output.SetReadDeadline(time.Now().Add(shellTimeout))); err != nil {
		t.Fatal(err)
	}
	output, err := s.reader.ReadString(0)
	if err != nil {
		t.Fatalf("%s\ndid not finish: %v\n%s", commands, err, output)
	}
	return killNotice.ReplaceAllString(strings.TrimSuffix(output, "\x00"), "")
}
