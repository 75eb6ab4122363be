package packages

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// system is a Debian with a running systemd and a network of its own.
type system struct{ root, init string }

// cleanSystem returns the directory of a new Debian, which tests copy. It is made once for a
// list of packages, because that takes minutes.
func cleanSystem(t *testing.T) string {
	t.Helper()
	const packages = "systemd,systemd-sysv,dbus,sudo,curl,jq,iproute2,rpm,dnf,docker.io,podman,netavark,skopeo"
	dir := fmt.Sprintf("%s/bookworm-%08x", cache(t), crc32.ChecksumIEEE([]byte(packages)))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	unfinished := dir + ".new"
	run(t, "rm", "--recursive", "--force", "--one-file-system", unfinished)
	run(t, "unshare", "--mount", "debootstrap", "--variant=minbase", "--include="+packages, "bookworm", unfinished)
	run(t, "chroot", unfinished, "apt-get", "clean")
	run(t, "mv", unfinished, dir)
	return dir
}

// boot starts the system in a directory. It ends with the test.
func boot(t *testing.T, root string) system {
	t.Helper()
	cmd := exec.Command("systemd-nspawn", "--quiet", "--directory="+root, "--private-network", "--register=no", "--keep-unit", "--console=read-only",
		"--system-call-filter=@keyring bpf", // for Docker
		"--boot")
	cmd.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := system{root: root}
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

// shell runs a script in the system's /mnt. A command that fails ends the test.
func (s system) shell(t *testing.T, script string) string {
	t.Helper()
	return run(t, "nsenter", "--target="+s.init, "--all", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive",
		"bash", "-euxo", "pipefail", "-c", "cd /mnt\n"+script)
}

// until returns a line of shell that repeats a command until it succeeds.
func until(command string) string {
	return "\ntimeout 180 sh -c 'until " + command + "; do sleep 0.1; done'\n"
}

// startStore starts the MinIO in /mnt with the bucket of the packaged settings, and writes bucket.yml.
// Its address is the system's own on Docker's bridge, so that containers reach it too.
func (s system) startStore(t *testing.T) {
	t.Helper()
	s.shell(t, `
		export address=$(ip -4 -brief address show docker0 | grep -o '[0-9.]*/' | tr / :)9000
		test "$address" != 9000
		mkdir -p /srv/store/my-bucket
		systemd-run -E HOME -E MINIO_ROOT_USER=the-access-key -E MINIO_ROOT_PASSWORD=the-secret-key -E MINIO_UPDATE=off -E MINIO_BROWSER=off \
			/mnt/minio server --address "$address" /srv/store
		echo "{endpoint: '$address', insecure: true, access_key: the-access-key, secret_key: the-secret-key}" >bucket.yml`+
		until("curl -sf http://$address/minio/health/cluster"))
}
