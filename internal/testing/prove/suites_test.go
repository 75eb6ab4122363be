package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const root = "../../../"

func readSource(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(root + name)
	require.NoError(t, err)
	return string(data)
}

func matches(text, pattern string) [][]string {
	return regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
}

func namesOf(suites []suite) []string {
	var names []string
	for _, s := range suites {
		names = append(names, s.name)
	}
	return names
}

func expectedOf(suites []suite) (sum time.Duration) {
	for _, s := range suites {
		sum += s.expected()
	}
	return sum
}

func TestEachSuiteHasItsOwnNameAndCommandAndIsShort(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range allSuites() {
		assert.Regexp(t, `^[a-z0-9-]+$`, s.name)
		assert.False(t, seen[s.name] || seen[s.command], "%s is there twice", s.name)
		seen[s.name], seen[s.command] = true, true
		assert.Positive(t, s.minutes, s.name)
		assert.LessOrEqual(t, s.minutes, 75, "split %s", s.name)
	}
}

func TestContributingListsEachSuiteOnce(t *testing.T) {
	_, table, _ := strings.Cut(readSource(t, "CONTRIBUTING.md"), "| suite | command | runs | minutes |")
	table, _, _ = strings.Cut(table, "\n\n")
	var listed []string
	for _, row := range matches(table, "(?m)^\\| `(.+?)` \\| `(.+?)` \\| .+? \\| (\\d+) \\|") {
		suites, err := selectSuites(allSuites(), row[1])
		require.NoError(t, err)
		listed = append(listed, namesOf(suites)...)
		assert.Equal(t, fmt.Sprint(expectedOf(suites).Minutes()), row[3], "the minutes of %s", row[1])
		for _, s := range suites {
			if s.part.stage == "" {
				assert.Equal(t, s.commandWith(0), row[2])
			} else {
				assert.Equal(t, "make soak STAGES="+s.part.stage, row[2])
			}
		}
	}
	assert.Equal(t, namesOf(allSuites()), listed)
}

func TestTheWorkflowRunsEachSuiteOnceAndInTime(t *testing.T) {
	var scheduled []string
	for _, job := range matches(readSource(t, ".github/workflows/long.yml"), `(?m)^ {8}- '(.+)'$`) {
		suites, err := selectSuites(allSuites(), job[1])
		require.NoError(t, err)
		scheduled = append(scheduled, namesOf(suites)...)
		assert.LessOrEqual(t, expectedOf(suites), 150*time.Minute, "GitHub ends the job %s after six hours, and it starts with empty caches", job[1])
	}
	assert.ElementsMatch(t, namesOf(allSuites()), scheduled)
}

func TestEachTargetOfMakeThatTestsInE2EIsASuite(t *testing.T) {
	var inSuites []string
	for _, s := range allSuites() {
		if words := strings.Fields(s.command); words[0] == "make" {
			inSuites = append(inSuites, words[1])
		}
	}
	targets := []string{"test-packages", "test-kubernetes"}
	for _, target := range matches(readSource(t, "Makefile"), `(?m)^([a-z0-9-]+):.*\n\t.*(cd e2e|\$\(FAULTS\))`) {
		targets = append(targets, target[1])
	}
	assert.ElementsMatch(t, targets, inSuites)
}

// testFiles returns the text of the test files of the root module and of e2e, by path.
func testFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case !entry.IsDir():
			if strings.HasSuffix(name, "_test.go") {
				files[name] = readSource(t, name)
			}
		case strings.HasPrefix(name, "."), slices.Contains([]string{"bin", "data", "tools", "node_modules", "testdata"}, entry.Name()):
			return fs.SkipDir
		}
		return nil
	}))
	return files
}

// selects tells whether a part runs a subtest, as Go decides it.
func (p part) selects(dir, test, subtest string) bool {
	inPackages := func(patterns string) bool {
		return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
			parent, isTree := strings.CutSuffix(pattern, "...")
			return pattern == "./"+dir || isTree && strings.HasPrefix("./"+dir+"/", parent)
		})
	}
	if p.packages != "" && !inPackages(p.packages) || inPackages(p.except) {
		return false
	}
	if p.skip != "" && regexp.MustCompile(p.skip).MatchString(test) {
		return false
	}
	ofTest, ofSubtest, _ := strings.Cut(p.run, "/")
	return regexp.MustCompile(ofTest).MatchString(test) && regexp.MustCompile(ofSubtest).MatchString(subtest)
}

func TestThePartsOfAStageRunEachTestOnce(t *testing.T) {
	suites, selected := allSuites(), map[string][]string{}
	for file, text := range testFiles(t) {
		dir := path.Dir(file)
		for _, test := range matches(text, `(?m)^func ((Test|Fuzz)\w+)\(`) {
			stages := []string{"test", "race"}
			if dir == "e2e" {
				stages = []string{"e2e"}
			} else if test[2] == "Fuzz" {
				stages = append(stages, "fuzz")
			}
			for _, stage := range stages {
				for _, subtest := range subtestsOf(test[1]) {
					parts := slices.DeleteFunc(slices.Clone(suites), func(s suite) bool {
						return s.part.stage != stage || !s.part.selects(dir, test[1], subtest)
					})
					require.Len(t, namesOf(parts), 1, "the parts of stage %s that run %s/%s of %s", stage, test[1], subtest, dir)
					require.True(t, parts[0].dependsOn(file), "%s runs %s", parts[0].name, file)
					selected[parts[0].name] = append(selected[parts[0].name], test[1])
				}
			}
		}
	}
	for _, s := range suites {
		if s.part.stage != "" && s.part.stage != "simulation" {
			assert.NotEmpty(t, selected[s.name], "no test is left for %s", s.name)
		}
		if strings.Contains(s.part.run, "/") {
			assert.Len(t, slices.Compact(selected[s.name]), 1, "%s must match only the test with numbered subtests", s.name)
		}
	}
}

func subtestsOf(test string) []string {
	if regexp.MustCompile(queriesTest + "|" + retentionTest).MatchString(test) {
		return strings.Fields("10 11 12 13 14 15 16 17 18 19")
	}
	return []string{"any"}
}

// The suite ci depends on all pages, but it runs no test of e2e that has one of these build tags.
func TestSuitesNameThePagesThatOnlyTheirTestsRead(t *testing.T) {
	suitesByTag := map[string]string{
		"clients": "e2e-*", "quiet": "e2e-*", "kubernetes": "kubernetes", "moving": "moving", "arm64emu": "arm64",
		"faults": "faults,mutants,growth,backlog,outage,upgrade,ha-pair",
	}
	checked := 0
	for file, text := range testFiles(t) {
		for _, tag := range matches(text, `^//go:build (\w+)`) {
			if path.Dir(file) != "e2e" || tag[1] == "freeze" {
				continue
			}
			for _, page := range matches(text, `"\.\./([\w/-]+\.md)"`) {
				suites, err := selectSuites(allSuites(), suitesByTag[tag[1]])
				require.NoError(t, err, "name the suites of the build tag %s", tag[1])
				for _, s := range suites {
					assert.True(t, s.dependsOn(page[1]), "%s reads %s; add it to the pages of %s", file, page[1], s.name)
					checked++
				}
			}
		}
	}
	assert.Positive(t, checked)
}
