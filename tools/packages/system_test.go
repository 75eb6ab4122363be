package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// system is a Debian with a running systemd and a network of its own.
type system struct{ init string }

// boot starts the system in a directory. It ends with the test.
func boot(t *testing.T, root string) system {
	t.Helper()
	cmd := exec.Command("systemd-nspawn", "--quiet", "--directory="+root, "--private-network", "--register=no", "--keep-unit", "--console=read-only", "--boot")
	cmd.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var s system
	t.Cleanup(func() {
		if s.init != "" {
			_ = exec.Command("nsenter", "--target="+s.init, "--all", "systemctl", "poweroff", "--force").Run()
		} else {
			_ = cmd.Process.Kill()
		}
		_ = cmd.Wait()
	})
	await(t, "a running system", func() error {
		children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", cmd.Process.Pid))
		if err != nil {
			return err
		}
		init := strings.TrimSpace(string(children))
		out, err := exec.CommandContext(t.Context(), "nsenter", "--target="+init, "--all", "systemctl", "is-system-running").CombinedOutput()
		if state := strings.TrimSpace(string(out)); state != "running" && state != "degraded" {
			return fmt.Errorf("it is %s: %w", state, err)
		}
		s.init = init
		return nil
	})
	return s
}

// shell runs a script in the system, which fails the test when a command fails.
func (s system) shell(t *testing.T, script string) string {
	t.Helper()
	return run(t, "nsenter", "--target="+s.init, "--all", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive",
		"bash", "-euxo", "pipefail", "-c", script)
}

// format is what differs between the kinds of Linux packages. PACKAGE is the file.
type format struct{ file, install, upgrade, remove, purge string }

func TestTheLinuxPackages(t *testing.T) {
	clean := filepath.Join(t.TempDir(), "clean")
	run(t, "debootstrap", "--variant=minbase", "--include=systemd,systemd-sysv,dbus,curl,rpm", "bookworm", clean)
	for name, f := range map[string]format{
		"deb": {
			file:    "quorate_*_amd64.deb",
			install: "apt-get install --yes /mnt/quorate.deb",
			upgrade: "dpkg --install /mnt/quorate.deb",
			remove:  "apt-get remove --yes quorate",
			purge:   "apt-get purge --yes quorate",
		},
		"rpm": { // no package of Debian tells rpm that there is a shell
			file:    "quorate-*.x86_64.rpm",
			install: "rpm --install --force-debian --nodeps /mnt/quorate.rpm",
			upgrade: "rpm --upgrade --force --force-debian --nodeps /mnt/quorate.rpm",
			remove:  "rpm --erase --force-debian quorate",
			purge:   "rm -f /etc/quorate/quorate.yml.rpmsave",
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "root")
			run(t, "cp", "--archive", "--reflink=auto", clean, root)
			run(t, "cp", theOne(t, f.file), filepath.Join(root, "mnt", "quorate."+name))
			live(t, boot(t, root), f)
		})
	}
}

// live takes a package from its installation to its removal.
func live(t *testing.T, s system, f format) {
	t.Helper()
	const awaitReady = "\ntimeout 60 sh -c 'until quorate ctl ready 2>/dev/null; do sleep 0.1; done'\n"
	out := s.shell(t, f.install+`
		systemd-analyze verify quorate.service
		(! systemctl is-active quorate)          # before it is configured
		(cd /usr/share/quorate && ls alerts/quorate.yml dashboards/quorate.json dashboards/provisioning/datasources/quorate.yml)
		quorate version
		systemctl enable --now quorate`+awaitReady)
	if !strings.Contains(out, commit(t)) {
		t.Errorf("quorate version does not name commit %s:\n%s", commit(t), out)
	}

	for _, line := range firstLines(t) {
		if out := s.shell(t, line); strings.Contains(line, "query=") && !strings.Contains(out, `"value":[`) {
			t.Errorf("%s finds nothing:\n%s", line, out)
		}
	}

	s.shell(t, `
		echo 'log: {level: debug}' >>/etc/quorate/quorate.yml
		systemctl reload quorate
		timeout 60 sh -c 'until journalctl -u quorate | grep -q "configuration reloaded"; do sleep 0.1; done'
		before=$(systemctl show -P MainPID quorate)
		`+f.upgrade+`
		test "$before" != "$(systemctl show -P MainPID quorate)"
		grep 'level: debug' /etc/quorate/quorate.yml`+awaitReady+`
		journalctl -u quorate | grep 'msg=stopped'
		(! journalctl -u quorate | grep -E 'level=(WARN|ERROR)|Failed with result')
		test "$(stat -c %U /var/lib/quorate/identity)" = quorate`)

	s.shell(t, f.remove+`
		(! systemctl is-active quorate)
		(! test -e /usr/bin/quorate)
		`+f.purge+`
		(! ls /etc/quorate/quorate.yml*)
		test -s /var/lib/quorate/identity`)
}

// firstLines returns the commands with which the README writes and queries a first
// sample.
func firstLines(t *testing.T) []string {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(readme), 2)
	if len(blocks) != 2 || strings.Count(blocks[1][1], "curl ") != 2 {
		t.Fatalf("the README does not begin with a start, a first sample and a query: %q", blocks)
	}
	return strings.Split(strings.TrimSpace(blocks[1][1]), "\n")
}
