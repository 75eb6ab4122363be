package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

var updateReference = flag.Bool("update", false, "generate docs/ctl-reference.md")

func TestTheReferenceHasEveryCtlCommand(t *testing.T) {
	const (
		document = "../../docs/ctl-reference.md"
		generate = "go test ./cmd/quorate -run Reference -update"
		marker   = "<!-- the rest is generated: " + generate + " -->\n"
	)
	content, err := os.ReadFile(document)
	require.NoError(t, err)
	introduction, _, found := strings.Cut(string(content), marker)
	require.True(t, found, "%s lacks the line %s", document, marker)
	want := introduction + marker + reference(commandOf(rootCommand(t), "ctl"))
	if *updateReference {
		require.NoError(t, os.WriteFile(document, []byte(want), 0o644))
	} else if string(content) != want {
		t.Errorf("%s differs from the commands; run: %s", document, generate)
	}
}

// reference returns the common flags, and a section for each command or group of ctl.
func reference(ctl *kong.Node) string {
	var page strings.Builder
	page.WriteString("\n| flag of every command | meaning |\n|---|---|\n")
	for _, f := range ctl.Flags {
		fmt.Fprintf(&page, "| `%s` | %s |\n", f, markdown(f.Help))
	}
	for _, group := range ctl.Children {
		fmt.Fprintf(&page, "\n## %s\n\n", group.Name)
		commands := group.Children
		if len(commands) == 0 {
			commands = []*kong.Node{group}
		}
		for _, c := range commands {
			synopsis := strings.TrimSuffix(strings.TrimPrefix(c.Summary(), "ctl "), " [flags]")
			fmt.Fprintf(&page, "- **`%s`**: %s\n", synopsis, markdown(c.Help+" "+c.Detail))
		}
		fmt.Fprintf(&page, "%s\n```sh\n%s\n```\n", valuesTable(commands), strings.Join(examplesOf(group), "\n"))
	}
	return page.String()
}

// valuesTable lists the arguments and flags of commands. Those that several commands share have one row.
func valuesTable(commands []*kong.Node) string {
	type row struct{ value, meaning string }
	var arguments, flags []row
	users := make(map[row][]string)
	for _, c := range commands {
		add := func(rows *[]row, r row) {
			if users[r] = append(users[r], c.Name); len(users[r]) == 1 {
				*rows = append(*rows, r)
			}
		}
		for _, a := range c.Positional {
			add(&arguments, row{"<" + a.Name + ">", a.Help})
		}
		for _, f := range c.Flags {
			add(&flags, row{f.String(), f.Help})
		}
	}
	if len(users) == 0 {
		return ""
	}
	var table strings.Builder
	table.WriteString("\n| argument or flag | commands | meaning |\n|---|---|---|\n")
	for _, r := range slices.Concat(arguments, flags) {
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", r.value, strings.Join(users[r], ", "), markdown(r.meaning))
	}
	return table.String()
}

var (
	codeInHelp = regexp.MustCompile(`--[a-z-]+|'\{.*?'`)
	pageInHelp = regexp.MustCompile(`docs/([\w-]+\.md)`)
)

// markdown puts a text of the help on one line, with flags and selectors as code, and pages as links.
func markdown(help string) string {
	text := codeInHelp.ReplaceAllString(strings.Join(strings.Fields(help), " "), "`$0`")
	return pageInHelp.ReplaceAllString(text, "[$1]($1)")
}
