package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// passes is the command of a suite whose tests pass.
const passes = "echo 'ok  example 0.1s'"

// rig is a prover with fake suites, a fake repository, and a clock that gains a minute at each reading.
// The suites find its directory in $DIR.
type rig struct {
	t        *testing.T
	dir      string
	prover   *prover
	commit   string
	files    map[string]string // hashes by path
	programs []string
}

func newRig(t *testing.T, suites ...suite) *rig {
	r := &rig{t: t, dir: t.TempDir(), commit: "first", files: map[string]string{"a.go": "1", "docs/a.md": "1", "docs/b.md": "1"}}
	for i, s := range suites {
		suites[i].command = "echo " + s.name + ` >>"$DIR/ran"; ` + s.command
	}
	now, seed := time.Unix(0, 0), uint64(100)
	r.prover = &prover{
		suites:   suites,
		checkout: func() (checkout, error) { return readCheckout(r.git) },
		machine: machine{
			has:   func(program string) bool { return slices.Contains(r.programs, program) || r.exists(program) },
			env:   []string{"PATH=" + os.Getenv("PATH"), "DIR=" + r.dir},
			grace: 100 * time.Millisecond,
		},
		now:      func() time.Time { now = now.Add(time.Minute); return now },
		drawSeed: func() uint64 { seed++; return seed },
	}
	return r
}

// git takes its status from the file "status", so that a suite can change it.
func (r *rig) git(args ...string) (string, error) {
	switch args[0] {
	case "status":
		return r.read("status"), nil
	case "rev-parse":
		return r.commit + "\n", nil
	case "ls-tree":
		var entries []string
		for file, hash := range r.files {
			entries = append(entries, "100644 blob "+hash+"\t"+file+"\x00")
		}
		slices.Sort(entries)
		return strings.Join(entries, ""), nil
	}
	return "", errors.ErrUnsupported
}

func (r *rig) change(commit, file string) { r.commit, r.files[file] = commit, commit }

func (r *rig) path(name string) string { return filepath.Join(r.dir, name) }

func (r *rig) exists(name string) bool {
	_, err := os.Stat(r.path(name))
	return err == nil
}

func (r *rig) read(name string) string {
	data, _ := os.ReadFile(r.path(name))
	return string(data)
}

func (r *rig) write(name, text string) {
	require.NoError(r.t, os.WriteFile(r.path(name), []byte(text), 0o600))
}

// result is what one call of the command has done.
type result struct {
	code int
	// ran names the suites that were started.
	ran string
	// out has single spaces between words.
	out string
}

func (r *rig) call(ctx context.Context, args ...string) result {
	var out strings.Builder
	r.prover.out = &out
	before := r.read("ran")
	code := r.prover.command(ctx, append([]string{"--state=" + r.path("state")}, args...), &out)
	ran := strings.TrimPrefix(r.read("ran"), before)
	return result{code, strings.Join(strings.Fields(ran), " "), strings.Join(strings.Fields(out.String()), " ")}
}

// expect calls the command, and checks its exit code and which suites it has started.
func (r *rig) expect(code int, ran string, args ...string) string {
	r.t.Helper()
	got := r.call(r.t.Context(), args...)
	require.Equal(r.t, ran, got.ran, got.out)
	require.Equal(r.t, code, got.code, got.out)
	return got.out
}

// failsWhileBroken takes a seed, and fails while the file "broken" exists.
func failsWhileBroken() suite {
	return suite{name: "random", command: `echo seed={seed}; test ! -e "$DIR/broken" && ` + passes}
}

func TestEachSuiteRunsOnceWithItsOwnSeedAndLog(t *testing.T) {
	r := newRig(t, suite{name: "plain", command: passes}, suite{name: "a", command: passes + " {seed}"}, suite{name: "b", command: passes + " {seed}"})
	out := r.expect(exitProven, "plain a b")
	require.Contains(t, out, "plain passed 0:01:00 first - echo")
	require.Contains(t, out, "a passed 0:01:00 first 101 echo")
	require.Contains(t, out, "0.1s' 102 Commit first is proven")
	logs, err := filepath.Glob(r.path("state/b.*.log"))
	require.NoError(t, err)
	require.Len(t, logs, 1)
	require.Equal(t, "ok  example 0.1s 102\n", r.read("state/"+filepath.Base(logs[0])))

	r.expect(exitProven, "")
}

func TestASelectionNamesWhatHasNotRun(t *testing.T) {
	r := newRig(t, suite{name: "race-1", command: passes}, suite{name: "race-2", command: passes},
		suite{name: "faults", command: passes}, suite{name: "growth", command: passes})
	require.Contains(t, r.expect(exitUnproven, "", "--table"), "not run: race-1,race-2,faults,growth")
	require.Contains(t, r.expect(exitUnproven, "race-1 race-2 growth", "--only=growth,race-*"), "not run: faults Commit first is NOT proven")
	r.expect(exitProven, "faults")
}

func TestABadCommandLineRunsNothing(t *testing.T) {
	for _, arg := range []string{"--only=a,typo", "--only=", "--only=[", "--budget=-1h", "--budget=3", "--typo", "a"} {
		t.Run(arg, func(t *testing.T) {
			require.NotEmpty(t, newRig(t, suite{name: "a", command: passes}).expect(exitError, "", arg))
		})
	}
}

func TestTheBudgetPassesOverSuitesThatDoNotFit(t *testing.T) {
	r := newRig(t, suite{name: "a", minutes: 58, command: passes}, suite{name: "b", minutes: 58, command: passes}, suite{name: "c", minutes: 5, command: passes})
	require.Contains(t, r.expect(exitUnproven, "a c", "--budget=1h"), "b: it does not fit into the budget")
}

func TestOnlyACommandThatHasRunTestsPasses(t *testing.T) {
	for name, tc := range map[string]struct {
		command string
		code    int
	}{
		"no output":                      {"true", exitFailed},
		"no test matches":                {`printf 'testing: warning: no tests to run\nPASS\nok  e2e 0.1s [no tests to run]\n=== passed\n'`, exitFailed},
		"one package of two has tests":   {`echo 'ok  a 0.1s [no tests to run]'; ` + passes, exitProven},
		"a fuzz target":                  {`printf 'fuzz: elapsed: 3s, execs: 9'`, exitProven},
		"a failure after a pass":         {passes + "; exit 1", exitFailed},
		"tests that the machine forbids": {passes + "; echo 'LEFT OUT: hung disks' >&2", exitUnproven},
	} {
		t.Run(name, func(t *testing.T) {
			newRig(t, suite{name: "a", command: tc.command}).expect(tc.code, "a")
		})
	}
}

func TestAFailureIsRepeatedWithItsSeedAndStaysInTheTable(t *testing.T) {
	r := newRig(t, failsWhileBroken(), suite{name: "next", command: passes})
	r.write("broken", "")
	require.Contains(t, r.expect(exitFailed, "random next"), "random failed 0:01:00 first 101")
	require.Contains(t, r.expect(exitFailed, "random"), "random failed 0:01:00 first 101")

	require.NoError(t, os.Remove(r.path("broken")))
	out := r.expect(exitProven, "random")
	require.Contains(t, out, "random passed 0:01:00 first 101")
	require.Equal(t, 2, strings.Count(out, "random: it FAILED BEFORE"))
}

func TestOnlyAChangeClearsTheFindingOfAFuzzer(t *testing.T) {
	r := newRig(t, suite{name: "fuzz", command: `! cat "$DIR/found" && ` + passes, part: part{stage: "fuzz"}})
	r.write("found", "    Failing input written to testdata/fuzz/FuzzA/1\n")
	r.expect(exitFailed, "fuzz")
	require.NoError(t, os.Remove(r.path("found")))
	r.expect(exitFailed, "fuzz")

	r.change("fix", "a.go")
	r.expect(exitProven, "fuzz")
}

func TestAFuzzerThatFailedWithoutAFindingMayRunAgain(t *testing.T) {
	r := newRig(t, suite{name: "fuzz", command: `! cat "$DIR/error" && ` + passes, part: part{stage: "fuzz"}})
	r.write("error", "no space left on device\n")
	r.expect(exitFailed, "fuzz")

	require.NoError(t, os.Remove(r.path("error")))
	require.Contains(t, r.expect(exitProven, "fuzz"), "FAILED BEFORE")
}

func TestAFixMustPassWithTheSeedThatFailed(t *testing.T) {
	r := newRig(t, failsWhileBroken())
	r.write("broken", "")
	r.expect(exitFailed, "random")

	require.NoError(t, os.Remove(r.path("broken")))
	r.change("fix", "a.go")
	require.Contains(t, r.expect(exitUnproven, "", "--table"), "random: failed on commit first")
	out := r.expect(exitProven, "random")
	require.Contains(t, out, "random passed 0:01:00 fix 101")
	require.NotContains(t, out, "FAILED BEFORE")

	r.change("later", "a.go")
	require.Contains(t, r.expect(exitProven, "random"), "random passed 0:01:00 later 102")
}

func TestMergedStatesKeepAFailureThatAnotherSeedHasPassed(t *testing.T) {
	r := newRig(t, failsWhileBroken(), suite{name: "other", command: passes})
	r.write("broken", "")
	r.expect(exitFailed, "random", "--only=random")
	require.NoError(t, os.Remove(r.path("broken")))
	r.expect(exitProven, "random other", "--state="+r.path("elsewhere"))

	require.NoError(t, os.CopyFS(r.path("state"), os.DirFS(r.path("elsewhere"))))
	out := r.expect(exitFailed, "", "--table")
	require.Contains(t, out, "random failed 0:01:00 first 101")
	require.Contains(t, out, "other passed")
}

func TestAChangeOfMarkdownRepeatsOnlyTheSuitesThatDependOnIt(t *testing.T) {
	r := newRig(t, suite{name: "all", allPages: true, command: passes},
		suite{name: "one", pages: []string{"docs/a.md"}, command: passes}, suite{name: "none", command: passes})
	r.expect(exitProven, "all one none")

	r.change("second", "docs/b.md")
	out := r.expect(exitProven, "all")
	require.Contains(t, out, "all passed 0:01:00 second")
	require.Contains(t, out, "none passed 0:01:00 first")
	require.Contains(t, out, "A pass on another commit counts")

	r.change("third", "docs/a.md")
	r.expect(exitProven, "all one")
	r.change("fourth", "x/testdata/input.md")
	r.expect(exitProven, "all one none")
	r.change("fifth", "a.go")
	require.Contains(t, r.expect(exitUnproven, "", "--table"), "none: passed on commit fourth, whose files differ")
}

func TestANewChartOfTheBenchmarksCountsAsAPage(t *testing.T) {
	r := newRig(t, suite{name: "all", allPages: true, command: passes}, suite{name: "none", command: passes})
	r.expect(exitProven, "all none")

	r.change("second", "benchmarks/compare.svg")
	r.expect(exitProven, "all")
	r.change("third", "internal/ops/console/dist/icon.svg") // the server contains it
	r.expect(exitProven, "all none")
}

func TestAChangedTestKeepsTheResultsOfOtherPackages(t *testing.T) {
	r := newRig(t, suite{name: "all", command: passes}, suite{name: "node", testsBelow: "./node", command: passes})
	r.expect(exitProven, "all node")

	r.change("second", "nodeproto/a_test.go")
	r.expect(exitProven, "all")
	r.change("third", "node/a_test.go")
	r.expect(exitProven, "all node")
	r.change("fourth", "testserver/client.go") // any test may import it
	r.expect(exitProven, "all node")
}

func TestAChangedListRepeatsOnlyTheSuitesWhoseCommandIsNew(t *testing.T) {
	require.FileExists(t, filepath.Join("../../..", listOfSuites))
	r := newRig(t, suite{name: "all", allPages: true, command: passes},
		suite{name: "same", command: passes}, suite{name: "changed", command: passes})
	r.expect(exitProven, "all same changed")

	r.change("second", listOfSuites)
	r.prover.suites[1].minutes++
	r.prover.suites[2].command += " more"
	r.expect(exitProven, "all changed")
}

func TestOnlyCommittedFilesAreProven(t *testing.T) {
	for status, code := range map[string]int{
		" M a.go":                        exitError,
		"?? new_test.go":                 exitError,
		" D x/testdata/fuzz/FuzzA/1":     exitError,
		"?? x/testdata/fuzz/FuzzA/1":     exitProven,
		"?? testdata/rapid/TestA/1.fail": exitProven,
	} {
		t.Run(status, func(t *testing.T) {
			r := newRig(t, suite{name: "a", command: passes})
			r.write("status", status+"\n")
			got := r.call(t.Context())
			require.Equal(t, code, got.code, got.out)
			require.Equal(t, code == exitProven, got.ran == "a")
		})
	}
}

func TestAnEditDuringASuiteVoidsItsPassAndStopsTheRun(t *testing.T) {
	r := newRig(t, suite{name: "a", command: `echo ' M a.go' >"$DIR/status"; ` + passes}, suite{name: "b", command: passes})
	require.Contains(t, r.expect(exitError, "a"), "not run: a,b")
}

func TestACommitDuringASuiteVoidsItsPassUnlessItChangesOnlyMarkdown(t *testing.T) {
	for file, code := range map[string]int{"a.go": exitUnproven, "docs/a.md": exitProven} {
		t.Run(file, func(t *testing.T) {
			r := newRig(t, suite{name: "a", command: passes})
			r.prover.checkout = func() (checkout, error) {
				if r.exists("ran") {
					r.change("second", file)
				}
				return readCheckout(r.git)
			}
			r.expect(code, "a")
		})
	}
}

func TestNeedsAreInstalledOrNamed(t *testing.T) {
	r := newRig(t, suite{name: "a", root: true, needs: []program{{"nft", "nftables"}, {"micromamba", ""}}, command: passes})
	r.prover.machine.install = `install() { test "$*" = nftables && touch "$DIR/nft"; }; install`
	require.Contains(t, r.expect(exitUnproven, ""), "a: it needs root, nft (Debian's nftables), micromamba")

	r.prover.machine.root = true
	require.Contains(t, r.expect(exitUnproven, ""), "a: it needs micromamba")
	r.programs = []string{"micromamba"}
	r.expect(exitProven, "a")
}

// The child ignores SIGTERM, and holds a FIFO open. Its reader sees the end only when the child is gone.
func TestAnInterruptEndsAllProcessesAndKeepsTheSeed(t *testing.T) {
	const hangs = `(trap '' TERM; exec 3>"$DIR/fifo"; touch "$DIR/started"; exec tail -f /dev/null) & wait`
	r := newRig(t, suite{name: "a", command: passes + ` {seed}; test -e "$DIR/started" || { ` + hangs + "; }"}, suite{name: "b", command: passes})
	require.NoError(t, syscall.Mkfifo(r.path("fifo"), 0o600))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	results := make(chan result, 1)
	go func() { results <- r.call(ctx) }()
	fifo, err := os.Open(r.path("fifo"))
	require.NoError(t, err)
	defer fifo.Close()
	testwait.For(t, "the suite to start", func() bool { return r.exists("started") })

	_, err = state(r.path("state")).lock()
	require.ErrorIs(t, err, errLocked)

	interrupt()
	got := <-results
	require.Equal(t, result{exitUnproven, "a", got.out}, got)
	require.Contains(t, got.out, "a: it was interrupted")
	ended := make(chan struct{})
	go func() { _, _ = io.Copy(io.Discard, fifo); close(ended) }()
	testwait.For(t, "the child to end", func() bool {
		select {
		case <-ended:
			return true
		default:
			return false
		}
	})
	require.Contains(t, r.expect(exitProven, "a b"), "a passed 0:01:00 first 101")
}

func TestADamagedRecordIsAnError(t *testing.T) {
	for i, text := range []string{"", `{"suite": "a"}`} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := newRig(t, suite{name: "a", command: passes})
			r.expect(exitProven, "a")
			r.write("state/a.1.json", text)
			require.Contains(t, r.expect(exitError, ""), "a.1.json")
		})
	}
}

func TestSuitesInheritNothingThatWouldNarrowThem(t *testing.T) {
	env := suiteEnvironment([]string{
		"PATH=/bin", "MAKEFLAGS= -- ONLY=kill", "ONLY=kill", "QUORATE_BINARY=/old", "QUORATE_QUERIES=1", "RAPID_CHECKS=1", "QUORATE_THANOS=/thanos",
	})
	require.Equal(t, []string{"PATH=/bin", "QUORATE_THANOS=/thanos", "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false -vet=off"}, env)
}
