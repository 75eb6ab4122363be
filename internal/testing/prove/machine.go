package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// program is a command that a suite needs on the PATH.
type program struct {
	name string
	// debian is its package, or empty if the user must install it.
	debian string
}

// machine runs commands, and knows what is installed.
type machine struct {
	root bool
	has  func(program string) bool
	// install is the command that the names of Debian's packages are appended to.
	install string
	env     []string
	// grace is how long processes may take to end before they are killed.
	grace time.Duration
}

func thisMachine() machine {
	return machine{
		root: os.Geteuid() == 0,
		has: func(program string) bool {
			_, err := exec.LookPath(program)
			return err == nil
		},
		install: "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends",
		env:     suiteEnvironment(os.Environ()),
		grace:   20 * time.Second,
	}
}

// suiteEnvironment removes the variables that would make a suite test less, or another server than
// that of the commit. Make passes its own variables on, so `make prove ONLY=x` would select faults.
func suiteEnvironment(own []string) []string {
	removed := []string{
		"MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MAKEOVERRIDES",
		"BIN", "DURATION", "FUZZTIME", "GO", "ONLY", "PLATFORMS", "SEED", "STAGES",
	}
	kept := []string{ // they name folders, and programs of other projects
		"QUORATE_CI_CACHE", "QUORATE_FAULTS_LOGS", "QUORATE_ALERTMANAGER", "QUORATE_CORTEX", "QUORATE_MINIO",
		"QUORATE_PROMETHEUS", "QUORATE_PROMTOOL", "QUORATE_THANOS", "QUORATE_VMAGENT", "QUORATE_VMALERT",
	}
	env := slices.DeleteFunc(slices.Clone(own), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "QUORATE_") {
			return !slices.Contains(kept, name)
		}
		return strings.HasPrefix(name, "RAPID_") || slices.Contains(removed, name)
	})
	// With the flags of .ci/run, no package is compiled twice. Of two values, the last counts.
	return append(env, "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false -vet=off")
}

// prepare installs the packages that a suite needs. It returns what is still missing.
func (m machine) prepare(ctx context.Context, s suite, log *os.File) (missing []string) {
	if s.root && !m.root {
		missing = append(missing, "root")
	}
	var packages []string
	for _, p := range s.needs {
		if p.debian != "" && !m.has(p.name) {
			packages = append(packages, p.debian)
		}
	}
	if len(packages) > 0 && m.root {
		_ = m.run(ctx, m.install+" "+strings.Join(packages, " "), log) // what counts is whether the programs are there
	}
	for _, p := range s.needs {
		switch {
		case m.has(p.name):
		case p.debian == "":
			missing = append(missing, p.name)
		default:
			missing = append(missing, fmt.Sprintf("%s (Debian's %s)", p.name, p.debian))
		}
	}
	return missing
}

// run runs a command in a process group of its own, until it ends or ctx does. It leaves no process
// of that group behind. The log is a file, because a pipe would stay open for as long as any of them lives.
func (m machine) run(ctx context.Context, command string, log *os.File) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env, cmd.Stdout, cmd.Stderr = m.env, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = m.grace
	if err := cmd.Start(); err != nil {
		return err
	}
	defer m.endGroup(context.WithoutCancel(ctx), cmd.Process.Pid)
	return cmd.Wait()
}

// endGroup asks the processes of a group to end, and kills those that outlive the grace period.
func (m machine) endGroup(ctx context.Context, group int) {
	ctx, cancel := context.WithTimeout(ctx, m.grace)
	defer cancel()
	backoff := waiting.Backoff{First: time.Millisecond, Most: 100 * time.Millisecond}
	for err := syscall.Kill(-group, syscall.SIGTERM); !errors.Is(err, syscall.ESRCH); err = syscall.Kill(-group, 0) {
		if backoff.Wait(ctx) != nil {
			_ = syscall.Kill(-group, syscall.SIGKILL) // it fails only if the group has just ended
			return
		}
	}
}
