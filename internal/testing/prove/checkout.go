package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// checkout is the commit that is being proven.
type checkout struct {
	commit string
	// files are the entries of `git ls-tree`: mode, type and hash, a tab, and the path.
	files []string
}

// finding matches what `git status` says of an input that a fuzz target or rapid has saved because it
// fails. Such a file only adds a test case, so the other suites can go on.
var finding = regexp.MustCompile(`^\?\? (.*/)?testdata/(fuzz|rapid)/`)

var errDirty = errors.New("the working tree has changes that are not committed")

// readCheckout returns the current commit, or errDirty if the files differ from it.
func readCheckout(git func(args ...string) (string, error)) (checkout, error) {
	status, err := git("status", "--porcelain", "--untracked-files=all")
	if err != nil {
		return checkout{}, err
	}
	for line := range strings.Lines(status) {
		if !finding.MatchString(line) {
			return checkout{}, fmt.Errorf("%w: %s", errDirty, strings.TrimSpace(line))
		}
	}
	commit, err := git("rev-parse", "--short=12", "HEAD")
	if err != nil {
		return checkout{}, err
	}
	commit = strings.TrimSpace(commit)
	files, err := git("ls-tree", "-r", "-z", "--full-tree", commit)
	if err != nil {
		return checkout{}, err
	}
	return checkout{commit: commit, files: strings.Split(strings.TrimSuffix(files, "\x00"), "\x00")}, nil
}

// inputsOf returns a hash of a suite's command, and of the files that it depends on.
func (c checkout) inputsOf(s suite) string {
	hash := sha256.New()
	hash.Write([]byte(s.command + "\x00"))
	for _, entry := range c.files {
		if _, file, _ := strings.Cut(entry, "\t"); s.dependsOn(file) {
			hash.Write([]byte(entry + "\x00"))
		}
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// runGit is not cancelled by an interrupt, since the table is printed after one too.
func runGit(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...) //nolint:noctx // see above
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
