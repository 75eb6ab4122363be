package main

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
)

// tested matches the line of a package whose tests have passed, and the progress of a fuzz target.
var tested = regexp.MustCompile(`^(ok\s|fuzz: elapsed: )`)

const (
	// noTests ends the line of a package in which -run has matched nothing. Go calls that ok.
	noTests = "[no tests to run]"
	// leftOut begins the line in which .ci/run names tests that the machine cannot run.
	leftOut = "LEFT OUT: "
	// savedInput is what Go's fuzzer says of an input that fails.
	savedInput = "Failing input written"
)

// mayHaveFinding is false if a log shows that no fuzzer has found a failing input.
func mayHaveFinding(path string) bool {
	text, err := os.ReadFile(path)
	return err != nil || bytes.Contains(text, []byte(savedInput))
}

// outcomeOfLog returns the outcome of a command that has exited with 0, and the reason unless it has passed.
func outcomeOfLog(path string) (outcome, string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", "", err
	}
	defer file.Close() //nolint:errcheck // it is only read
	hasTested := false
	for lines := bufio.NewReader(file); ; { // a Scanner would fail at a long line
		line, err := lines.ReadString('\n')
		if what, found := strings.CutPrefix(line, leftOut); found {
			return notRun, "it has left out " + strings.TrimSpace(what), nil
		}
		if tested.MatchString(line) && !strings.Contains(line, noTests) {
			hasTested = true
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", "", err
		}
	}
	if !hasTested {
		return failed, "no test has run", nil
	}
	return passed, "", nil
}
