package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// edit replaces a text that occurs once in a source file. The file is not changed: the
// compiler reads a copy (go build -overlay). So the server needs no hooks for tests.
type edit struct {
	file     string // from the root of the repository, or from $GOROOT
	old, new string
}

// hoursOffFile is in a server's working directory. Its one byte is the signed number of
// hours by which the server's wall clock is off.
const hoursOffFile = "hours-off"

// clockEdits let a test set the wall clock of one running process. Go reads the time
// without libc, and a time namespace moves only the monotonic clocks.
func clockEdits() []edit {
	const now = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n"
	return []edit{
		{"$GOROOT/src/time/time.go", now, now + "\tsec += 3600 * int64(int8(hoursOff[0]))\n"},
		{"$GOROOT/src/time/sys_unix.go", "func interrupt() {", `var hoursOff = func() []byte {
	fd, err := syscall.Open("` + hoursOffFile + `", syscall.O_RDONLY, 0)
	if err != nil {
		return []byte{0}
	}
	defer syscall.Close(fd)
	shared, err := syscall.Mmap(fd, 0, 1, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return shared
}()

func interrupt() {`},
	}
}

// writeOverlay writes edited copies of source files, and returns the file that names
// them for go build.
func writeOverlay(t *testing.T, edits []edit) string {
	t.Helper()
	goroot := strings.TrimSpace(mustRun(t, "..", "go", "env", "GOROOT"))
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	copies := map[string]string{}
	for _, e := range edits {
		path := filepath.Join(root, e.file)
		if rest, ok := strings.CutPrefix(e.file, "$GOROOT"); ok {
			path = filepath.Join(goroot, rest)
		}
		from, edited := copies[path]
		if !edited {
			from, copies[path] = path, filepath.Join(t.TempDir(), filepath.Base(path))
		}
		source, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(source), e.old); n != 1 {
			t.Fatalf("%s has this text %d times, want once; adapt the edit to the code:\n%s", e.file, n, e.old)
		}
		if err := os.WriteFile(copies[path], []byte(strings.Replace(string(source), e.old, e.new, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	content, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(overlay, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// `make faults` and `make mutants` run seldom. This test tells at once when a change of the
// code has outdated one of their edits.
func TestTheEditsOfTestBuildsApply(t *testing.T) {
	writeOverlay(t, append(clockEdits(), shortLogEdits()...))
	for _, g := range guards() {
		t.Run(g.name, func(t *testing.T) { writeOverlay(t, g.off) })
	}
}

// shortLogFile, in the working directory of a server with shortLogEdits, makes each flush cut its log.
const shortLogFile = "short-log"

// shortLogEdits let a small load reach the deletion of segments, which otherwise needs 64 MiB of
// log, and have small files freed in steps too.
func shortLogEdits() []edit {
	const defaults = "c.QueueBytes = cmp.Or("
	return []edit{
		{"raftset/config.go", defaults, `if _, err := c.Disk.Stat("` + shortLogFile + `"); err == nil { c.TrailingBytes, c.SegmentBytes = 16 << 10, minSegmentBytes }; ` + defaults},
		{"internal/base/durable/reclaimer.go", "reclaimBytes = 2 << 20", "reclaimBytes = 16 << 10"},
	}
}
