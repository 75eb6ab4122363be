//go:build !skipslow

package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var manualToRecord = flag.String("record-manual", "", "commit or tag of a release whose examples to record first")

var (
	fencedBlock   = regexp.MustCompile("(?ms)^ *```\\w*\n(.*?)^ *```")
	indentedBlock = regexp.MustCompile(`\n\n((?: {4}.*\n|\n)+)`)
	hereDocument  = regexp.MustCompile(`(?ms)<<'?(?:EOF|END)'?\n(.*?)^(?:EOF|END)$`)
	topLevelKey   = regexp.MustCompile(`(?m)^([\w-]+):`)
	// documentedSetting matches the section, or the name at the top level, in a row of docs/config.md.
	documentedSetting = regexp.MustCompile("(?m)^\\| `([a-z_]+)[a-z_.]*` \\|")
	// invocation matches a call of quorate, and what runs it.
	invocation = regexp.MustCompile(`(?m)^ *(?:\$ )?(?:sudo (?:-u \w+ )?|docker (?:compose )?exec \S+ |kubectl exec \S+ -- |\w+=\S+ )*(?:\./\S*|bin/)?(quorate(?: .*)?)$`)
)

// recordManual writes the examples of a release's README and docs to manual.txt.
func recordManual(t *testing.T, release string) {
	t.Helper()
	git := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), "git", append([]string{"-C", "../.."}, args...)...).Output()
		require.NoError(t, err, args)
		return string(out)
	}
	keys := map[string][]string{
		kindTenants: {"limits", "policies", "tenants", "overrides", "complete"},
		kindTokens:  {"tokens"},
		kindRules:   {"groups"},
		kindBucket:  {"endpoint", "region", "access_key", "secret_key", "insecure"},
	}
	for _, row := range documentedSetting.FindAllStringSubmatch(git("show", release+":docs/config.md"), -1) {
		keys[kindSettings] = append(keys[kindSettings], row[1])
	}
	var text strings.Builder
	for page := range strings.FieldsSeq(git("ls-tree", "-r", "--name-only", release, "README.md", "docs")) {
		if filepath.Ext(page) != ".md" {
			continue
		}
		for _, block := range blocksOf(git("show", release+":"+page)) {
			if kind := kindOfFile(block, keys); kind != "" {
				fmt.Fprintf(&text, "%s%s %s\n%s\n", exampleMark, kind, page, block)
				continue
			}
			for _, command := range commandsOf(block) {
				fmt.Fprintf(&text, "%s%s %s\n%s\n", exampleMark, kindCommand, page, command)
			}
		}
	}
	require.NoError(t, os.WriteFile(releasedSurface+"/manual.txt", []byte(text.String()), 0o644))
}

// blocksOf returns the code blocks of a page without their indentation, and the here-documents in them.
func blocksOf(page string) (blocks []string) {
	fenced := fencedBlock.FindAllStringSubmatch(page, -1)
	indented := indentedBlock.FindAllStringSubmatch(fencedBlock.ReplaceAllString(page, "code"), -1)
	for _, found := range slices.Concat(fenced, indented) {
		block := strings.Trim(found[1], "\n")
		indent := block[:len(block)-len(strings.TrimLeft(block, " "))]
		block = strings.ReplaceAll("\n"+block, "\n"+indent, "\n")[1:]
		for _, document := range hereDocument.FindAllStringSubmatch(block, -1) {
			blocks = append(blocks, strings.TrimSpace(document[1]))
		}
		blocks = append(blocks, hereDocument.ReplaceAllString(block, ""))
	}
	return blocks
}

// commandsOf returns the calls of quorate in a block. If it has a prompt, the lines without one are output.
func commandsOf(block string) (commands []string) {
	hasPrompt := strings.HasPrefix(block, "$ ")
	for _, call := range invocation.FindAllStringSubmatch(strings.ReplaceAll(block, "\\\n", ""), -1) {
		if !hasPrompt || strings.HasPrefix(call[0], "$ ") {
			commands = append(commands, call[1])
		}
	}
	return commands
}

// kindOfFile returns the kind of file that has all top-level keys of a block, or "".
func kindOfFile(block string, keys map[string][]string) string {
	found := topLevelKey.FindAllStringSubmatch(block, -1)
	for _, kind := range []string{kindSettings, kindTenants, kindTokens, kindRules, kindBucket} {
		foreign := func(key []string) bool { return !slices.Contains(keys[kind], key[1]) }
		if len(found) > 0 && !slices.ContainsFunc(found, foreign) {
			return kind
		}
	}
	return ""
}
