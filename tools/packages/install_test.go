package packages

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	uncommentArchive = "sed -i '/^# archive:/,$s/^# //' "
	// posesAsFedora tells dnf that there is a release and a shell, which no package of Debian does.
	posesAsFedora = `
		mkdir -p /etc/dnf/vars && echo 1 >/etc/dnf/vars/releasever
		printf '%s\n' 'Name: shell' 'Version: 1' 'Release: 1' 'Summary: shell' 'License: none' 'Provides: /bin/sh' %description %files >shell.spec
		rpmbuild -bb shell.spec
		rpm --install --force-debian ~/rpmbuild/RPMS/*/shell-*.rpm`
)

// Each way to install gets a clean system, and the commands of docs/install.md.
func TestTheManualsWaysToInstall(t *testing.T) {
	t.Parallel()
	clean, tools := cleanSystem(t), cache(t)
	if os.Getenv("QUORATE_MINIO") == "" {
		run(t, "../minio/install.sh", tools)
	}
	bootWith := func(t *testing.T, dir string, files ...string) system {
		t.Helper()
		root := filepath.Join(t.TempDir(), "root")
		run(t, "cp", "--archive", "--reflink=auto", clean, root)
		run(t, "cp", cmp.Or(os.Getenv("QUORATE_MINIO"), tools+"/minio/bin/minio"), root+"/mnt/minio")
		run(t, "mkdir", "--parents", root+"/mnt/"+dir)
		for _, file := range files {
			run(t, "sh", "-c", `cp --archive "$0"/`+file+` "$1"`, built(t), root+"/mnt/"+dir)
		}
		s := boot(t, root)
		s.shell(t, `echo "127.0.0.1 $HOSTNAME" >>/etc/hosts`) // or sudo asks a name server
		s.startStore(t)
		return s
	}
	t.Run("deb", func(t *testing.T) {
		usePackage(t, bootWith(t, ".", "quorate_*_amd64.deb"), packageManager{
			install: documented(t, "sudo apt install ./quorate_*_amd64.deb"),
			upgrade: "dpkg --install quorate_*.deb",
			remove:  documented(t, "sudo apt remove quorate"),
			purge:   "apt purge --yes quorate",
		})
	})
	t.Run("rpm", func(t *testing.T) {
		s := bootWith(t, ".", "quorate-"+version(t)+"-1.x86_64.rpm")
		s.shell(t, posesAsFedora)
		usePackage(t, s, packageManager{
			install: documented(t, "sudo dnf install ./quorate-*.x86_64.rpm"),
			upgrade: "rpm --upgrade --force --force-debian quorate-*.rpm",
			remove:  documented(t, "sudo dnf remove quorate"),
			purge:   "rm /etc/quorate/quorate.yml.rpmsave",
		})
	})
	t.Run("container", func(t *testing.T) {
		s := bootWith(t, "bin/packages", "container", "*-image*.tar")
		useImage(t, s)
		loadElsewhere(t, s)
	})
	t.Run("compose", func(t *testing.T) { useCompose(t, bootWith(t, "bin/packages", "*-image-amd64.tar")) })
}

// packageManager has the commands that differ between deb and rpm.
type packageManager struct{ install, upgrade, remove, purge string }

// usePackage takes a package from its installation to its removal.
func usePackage(t *testing.T, s system, m packageManager) {
	t.Helper()
	awaitReady := until(documented(t, "quorate ctl ready"))
	s.shell(t, m.install+` <<<y
		systemd-analyze verify quorate.service
		(! systemctl is-active quorate)          # before it is configured
		(cd /usr/share/quorate && ls alerts/quorate.yml dashboards/quorate.json dashboards/provisioning/datasources/quorate.yml)
		`+documented(t, "sudo systemctl enable --now quorate")+awaitReady)
	checkVersion(t, s.shell(t, "quorate version"))
	write, query := firstLines(t)
	s.shell(t, write+"\n"+query)

	s.shell(t, `
		echo 'log: {level: debug}' >>/etc/quorate/quorate.yml
		systemctl reload quorate`+until(`journalctl -u quorate | grep "configuration reloaded"`)+`
		before=$(systemctl show -P MainPID quorate)
		`+m.upgrade+`
		test "$before" != "$(systemctl show -P MainPID quorate)"
		grep 'level: debug' /etc/quorate/quorate.yml`+awaitReady+query+`
		journalctl -u quorate | grep 'msg=stopped'
		(! journalctl -u quorate | grep -E 'level=(WARN|ERROR)|Failed with result')
		test "$(stat -c %U /var/lib/quorate/identity)" = quorate`)

	s.shell(t, uncommentArchive+"/etc/quorate/quorate.yml")
	s.shell(t, documented(t, "sudo install -m 640 -o root -g quorate bucket.yml /etc/quorate/"))
	s.shell(t, documented(t, "sudo systemctl restart quorate")+awaitReady)
	s.shell(t, "quorate ctl backups create test\n"+documented(t, "quorate ctl archive status"))

	s.shell(t, m.remove+` <<<y
		(! systemctl is-active quorate)
		(! test -e /usr/bin/quorate)
		`+m.purge+`
		(! ls /etc/quorate/quorate.yml*)
		test -s /var/lib/quorate/identity`)
}

// documented returns a command, and fails the test unless docs/install.md has it.
func documented(t *testing.T, command string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), command) {
		t.Fatalf("docs/install.md lacks the command %s", command)
	}
	return command
}

// firstLines returns the commands with which the README writes and queries a first
// sample. The query fails if it finds nothing.
func firstLines(t *testing.T) (write, query string) {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(readme), 2)
	if len(blocks) != 2 || strings.Count(blocks[1][1], "curl ") != 2 {
		t.Fatalf("the README does not begin with a start, a first sample and a query: %q", blocks)
	}
	write, query, _ = strings.Cut(strings.TrimSpace(blocks[1][1]), "\n")
	return write, query + ` | grep -F '"value":['`
}

// firstLinesWithToken is firstLines for a server that requires tokens. fetch is the manual's command
// that sets TOKEN. The write also fails if the server answers without a token.
func firstLinesWithToken(t *testing.T, fetch string) (write, query string) {
	t.Helper()
	write, query = firstLines(t)
	const rejected = "test $(curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:9240/api/v1/labels) = 401\n"
	curl := documented(t, fetch) + "\n" + documented(t, `curl -u "any:$TOKEN"`)
	return rejected + strings.Replace(write, "curl", curl, 1), strings.Replace(query, "curl", curl, 1)
}
