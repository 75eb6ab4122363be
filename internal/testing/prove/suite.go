package main

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// seedMark stands for the seed in a suite's command.
const seedMark = "{seed}"

// listOfSuites is the file of allSuites. A suite depends only on its own command there, so that
// splitting one suite keeps the results of the others.
const listOfSuites = "internal/testing/prove/suites.go"

// suite is one command that must pass.
type suite struct {
	name string
	// command is for a shell in the root of the source tree.
	command string
	// minutes is how long it is expected to take on two cores, with a warm build cache.
	minutes int
	root    bool
	needs   []program
	// pages are the Markdown files whose change makes a result void. Only those belong here
	// that a test reads which the suite "ci" does not run. That suite has allPages.
	pages    []string
	allPages bool
	// testsBelow is the directory that has all _test.go files which the suite compiles or reads.
	// Go compiles no test file into another package, so those elsewhere cannot change the result.
	// If it is empty, the suite depends on all of them.
	testsBelow string
	// part is what the command selects, if it runs a part of the soak.
	part part
}

func (s suite) expected() time.Duration { return time.Duration(s.minutes) * time.Minute }

func (s suite) takesSeed() bool { return strings.Contains(s.command, seedMark) }

// commandWith returns the command for a seed. For seed 0, it has a placeholder.
func (s suite) commandWith(seed uint64) string {
	if seed == 0 {
		return strings.ReplaceAll(s.command, seedMark, "N")
	}
	return strings.ReplaceAll(s.command, seedMark, strconv.FormatUint(seed, 10))
}

// dependsOn tells whether a result of the suite is void once a file has changed.
func (s suite) dependsOn(file string) bool {
	if s.allPages || slices.Contains(s.pages, file) {
		return true
	}
	if s.testsBelow != "" && strings.HasSuffix(file, "_test.go") {
		return strings.HasPrefix(file, path.Clean(s.testsBelow)+"/")
	}
	return file != listOfSuites && !isDocumentation(file)
}

// isDocumentation tells whether a file is a Markdown page, or a chart of the benchmarks.
func isDocumentation(file string) bool {
	switch path.Ext(file) {
	case ".md":
		return !strings.Contains(file, "testdata/")
	case ".svg":
		return path.Dir(file) == "benchmarks"
	default:
		return false
	}
}

// selectSuites returns the suites that match any of the patterns, which commas separate.
// A pattern without a match is an error.
func selectSuites(suites []suite, patterns string) ([]suite, error) {
	matched := map[string]bool{}
	for pattern := range strings.SplitSeq(patterns, ",") {
		found := false
		for _, s := range suites {
			matches, err := path.Match(pattern, s.name)
			if err != nil {
				return nil, fmt.Errorf("select the suites %q: %w", pattern, err)
			}
			if matches {
				matched[s.name], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("no suite matches %q; --table lists them", pattern)
		}
	}
	return slices.DeleteFunc(slices.Clone(suites), func(s suite) bool { return !matched[s.name] }), nil
}
