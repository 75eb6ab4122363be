// Package packages tests what build.sh makes, as people use it: the Linux packages, the image and
// the Compose file on clean Debian systems with systemd and Docker, the archive on an empty root, and the
// Kubernetes manifests as a cluster in network namespaces. `make test-packages` runs the tests.
// They need root, debootstrap, systemd-container, iproute2, curl, and micromamba for MinIO, Helm and Compose.
//
// QUORATE_PACKAGES names the directory with the packages. Tools and the clean system are kept
// in QUORATE_CI_CACHE, as by .ci/run.
package packages

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"debug/elf"
	"debug/macho"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// built returns the directory that build.sh has filled.
func built(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("QUORATE_PACKAGES")
	if dir == "" {
		t.Fatal("QUORATE_PACKAGES names no directory; run make test-packages")
	}
	return dir
}

// theOne returns the only built file whose name matches.
func theOne(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(built(t), pattern))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s matches %q, want one file: %v", pattern, files, err)
	}
	return files[0]
}

// run runs a command and returns its standard output.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, out, &stderr)
	}
	return string(out)
}

// await polls until attempt returns nil.
func await(t *testing.T, what string, attempt func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for err := attempt(); err != nil; err = attempt() {
		select {
		case <-ctx.Done():
			t.Fatalf("gave up waiting for %s: %v", what, err)
		case <-tick.C:
		}
	}
}

// cache returns the directory that keeps tools between runs.
func cache(t *testing.T) string {
	t.Helper()
	if dir := os.Getenv("QUORATE_CI_CACHE"); dir != "" {
		return dir
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "quorate-ci")
}

// version returns the version of the source.
func version(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(run(t, "./version.sh"))
}

// commit returns the short hash of the current commit, or "" outside a clone.
func commit(t *testing.T) string {
	t.Helper()
	if _, err := os.Stat("../../.git"); err != nil {
		return ""
	}
	return run(t, "git", "rev-parse", "HEAD")[:12]
}

// checkVersion checks what `quorate --version` has printed.
func checkVersion(t *testing.T, printed string) {
	t.Helper()
	if !strings.HasPrefix(printed, "quorate "+version(t)+" ") || !strings.Contains(printed, commit(t)) {
		t.Errorf("the binary says %q, want version %s and commit %s", printed, version(t), commit(t))
	}
}

func TestTheArchivesHaveStaticBinariesOfTheVersion(t *testing.T) {
	for platform, check := range map[string]func(io.ReaderAt) error{
		"linux-amd64":  isLinux(elf.EM_X86_64),
		"linux-arm64":  isLinux(elf.EM_AARCH64),
		"darwin-amd64": isMac(macho.CpuAmd64),
		"darwin-arm64": isMac(macho.CpuArm64),
	} {
		t.Run(platform, func(t *testing.T) {
			files := unpack(t, theOne(t, "quorate-"+version(t)+"-"+platform+".tar.gz"))
			binary := bytes.NewReader(files["quorate"])
			if err := check(binary); err != nil {
				t.Error(err)
			}
			if !bytes.Contains(files["quorate"], []byte("quorate "+version(t))) || !bytes.Contains(files["quorate"], []byte(commit(t))) {
				t.Errorf("the binary is not of version %s and commit %s", version(t), commit(t))
			}
			if len(files["LICENSE"]) == 0 || !bytes.Contains(files["licenses.txt"], []byte("github.com/hashicorp/raft")) {
				t.Error("the archive lacks licenses")
			}
		})
	}
}

// unpack returns the files of an archive by their names without folders.
func unpack(t *testing.T, archive string) map[string][]byte {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for r := tar.NewReader(unzipped); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if files[filepath.Base(header.Name)], err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
	}
}

func isLinux(machine elf.Machine) func(io.ReaderAt) error {
	return func(binary io.ReaderAt) error {
		f, err := elf.NewFile(binary)
		if err != nil {
			return err
		}
		if f.Machine != machine {
			return errors.New("the binary is for " + f.Machine.String())
		}
		for _, p := range f.Progs {
			if p.Type == elf.PT_INTERP {
				return errors.New("the binary needs a dynamic linker")
			}
		}
		return nil
	}
}

// codeSignature is the load command LC_CODE_SIGNATURE. Apple's own processors run no
// binary without a signature.
const codeSignature = 0x1d

func isMac(cpu macho.Cpu) func(io.ReaderAt) error {
	return func(binary io.ReaderAt) error {
		f, err := macho.NewFile(binary)
		if err != nil {
			return err
		}
		if f.Cpu != cpu {
			return errors.New("the binary is for " + f.Cpu.String())
		}
		for _, load := range f.Loads {
			if raw := load.Raw(); f.ByteOrder.Uint32(raw) == codeSignature {
				return nil
			}
		}
		if cpu == macho.CpuArm64 {
			return errors.New("the binary is not signed")
		}
		return nil
	}
}

func TestTheDebHasTheVersionAndAManualWhoseLinksWork(t *testing.T) {
	root := t.TempDir()
	run(t, "dpkg-deb", "--extract", theOne(t, "quorate_"+version(t)+"_amd64.deb"), root)
	relativeLink, links := regexp.MustCompile(`\]\(([\w./-]+)[#)]`), 0
	for page := range strings.FieldsSeq(run(t, "find", root, "-name", "*.md")) {
		for _, link := range relativeLink.FindAllStringSubmatch(run(t, "cat", page), -1) {
			links++
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), link[1])); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	if links == 0 {
		t.Error("the deb has no manual")
	}
}

func TestThePackagedChartRunsTheReleasedImage(t *testing.T) {
	run(t, "../kubernetes/install.sh", cache(t), "helm")
	helm, chart := cache(t)+"/helm/bin/helm", theOne(t, "quorate-"+version(t)+".tgz")
	run(t, helm, "lint", "--strict", chart)
	image := "quorate:" + version(t)
	if !strings.Contains(run(t, helm, "template", "quorate", chart), image) {
		t.Errorf("the chart does not run %s", image)
	}
	if got := render(t).nodes.Spec.Template.Spec.Containers[0].Image; got != image {
		t.Errorf("the manifests run %s, want %s", got, image)
	}
}

func TestTheDependenciesAreThoseThatShip(t *testing.T) {
	list := "\n" + run(t, "cat", theOne(t, "quorate-*-dependencies.txt"))
	for line, want := range map[string]bool{"go1.": true, "github.com/hashicorp/raft v": true, "npm:preact ": true, "npm:typescript ": false} {
		if strings.Contains(list, "\n"+line) != want {
			t.Errorf("%q is listed: %t, want %t", line, !want, want)
		}
	}
}

func TestTheSourceGivesTheSameBytesWithoutGit(t *testing.T) {
	t.Parallel()
	source, again := "../..", t.TempDir()
	if commit(t) != "" {
		source = t.TempDir()
		run(t, "sh", "-c", `umask 077 && git -C ../.. archive HEAD | tar -x --touch --no-same-permissions -C "$0"`, source)
	}
	run(t, source+"/tools/packages/build.sh", again)
	if out, err := exec.CommandContext(t.Context(), "diff", "-r", "--brief", built(t), again).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	check := exec.CommandContext(t.Context(), "sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS")
	check.Dir = again
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
