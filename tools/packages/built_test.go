// Package packages tests what build.sh makes, as people use it: the Linux packages and the
// image on clean Debian systems with systemd and Docker, the archive on an empty root, and the
// Kubernetes manifests as a cluster in network namespaces. `make test-packages` runs the tests.
// They need root, debootstrap, systemd-container, iproute2, curl, and micromamba for MinIO.
//
// QUORATE_PACKAGES names the directory with the packages.
package packages

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"debug/buildinfo"
	"debug/elf"
	"debug/macho"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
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

// version returns what a binary says of the commit that it is built from.
func version(t *testing.T, binary io.ReaderAt) string {
	t.Helper()
	info, err := buildinfo.Read(binary)
	if err != nil {
		t.Fatal(err)
	}
	return info.Main.Version
}

// commit returns the short hash of the current commit, with which versions end.
func commit(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(run(t, "git", "rev-parse", "--short=12", "HEAD"))
}

func TestTheArchivesHaveStaticBinariesOfTheCommit(t *testing.T) {
	for platform, check := range map[string]func(io.ReaderAt) error{
		"linux-amd64":  isLinux(elf.EM_X86_64),
		"linux-arm64":  isLinux(elf.EM_AARCH64),
		"darwin-amd64": isMac(macho.CpuAmd64),
		"darwin-arm64": isMac(macho.CpuArm64),
	} {
		t.Run(platform, func(t *testing.T) {
			files := unpack(t, theOne(t, "quorate-*-"+platform+".tar.gz"))
			binary := bytes.NewReader(files["quorate"])
			if err := check(binary); err != nil {
				t.Error(err)
			}
			if v := version(t, binary); !strings.HasSuffix(v, commit(t)) && run(t, "git", "tag", "--points-at=HEAD") != v+"\n" {
				t.Errorf("the binary is of %s, want commit %s", v, commit(t))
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

func TestTheSameCommitGivesTheSameBytes(t *testing.T) {
	again := filepath.Join(t.TempDir(), "again")
	run(t, "./build.sh", again)
	if out, err := exec.CommandContext(t.Context(), "diff", "-r", "--brief", built(t), again).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	check := exec.CommandContext(t.Context(), "sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS")
	check.Dir = again
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
