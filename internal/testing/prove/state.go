package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/durable"
)

// outcome is how an attempt has ended.
type outcome string

const (
	passed outcome = "passed"
	failed outcome = "failed"
	// notRun is the outcome of an attempt that was interrupted, or has left tests out.
	notRun outcome = "not run"
)

// attempt is the record of one run of a suite.
type attempt struct {
	Suite  string `json:"suite"`
	Commit string `json:"commit"`
	// Inputs is the hash of the suite's command and of the files that it depends on, in that commit.
	Inputs string `json:"inputs"`
	// Seed is 0 for a suite that takes none.
	Seed    uint64        `json:"seed"`
	Began   time.Time     `json:"began"`
	Took    time.Duration `json:"nanoseconds"`
	Outcome outcome       `json:"outcome"`
	// Reason says why it has not passed.
	Reason string `json:"reason,omitempty"`
	// FoundByFuzzer marks a failure that no later pass clears, because a fuzzer then tries other inputs.
	FoundByFuzzer bool `json:"foundByFuzzer,omitempty"`
}

// state is the directory of records and logs.
type state string

var errLocked = errors.New("another run uses the state directory")

// lock creates the directory, and keeps other runs out of it until the file is closed.
func (s state) lock() (*os.File, error) {
	if err := durable.MkdirAll(string(s)); err != nil {
		return nil, err
	}
	dir, err := os.Open(string(s))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("%w %s: %w", errLocked, s, err), dir.Close())
	}
	return dir, nil
}

func (s state) path(a attempt, extension string) string {
	return filepath.Join(string(s), a.Suite+"."+a.Began.UTC().Format("20060102-150405.000000")+extension)
}

func (s state) logOf(a attempt) string { return s.path(a, ".log") }

// save writes the record of an attempt, or replaces it.
func (s state) save(a attempt) error {
	data, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(s.path(a, ".json"), append(data, '\n'))
}

// load returns the attempts by suite, the oldest first. A record that cannot be read is an error,
// because it may be that of a failure.
func (s state) load() (map[string][]attempt, error) {
	entries, err := os.ReadDir(string(s))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	bySuite := map[string][]attempt{}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".json" {
			continue
		}
		a, err := readAttempt(filepath.Join(string(s), entry.Name()))
		if err != nil {
			return nil, err
		}
		bySuite[a.Suite] = append(bySuite[a.Suite], a)
	}
	for _, attempts := range bySuite {
		slices.SortFunc(attempts, func(a, b attempt) int { return a.Began.Compare(b.Began) })
	}
	return bySuite, nil
}

func readAttempt(path string) (attempt, error) {
	var a attempt
	data, err := os.ReadFile(path)
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(data, &a); err != nil {
		return a, fmt.Errorf("read %s: %w", path, err)
	}
	if !slices.Contains([]outcome{passed, failed, notRun}, a.Outcome) {
		return a, fmt.Errorf("read %s: unknown outcome %q", path, a.Outcome)
	}
	return a, nil
}
