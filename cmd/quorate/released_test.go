//go:build !skipslow

package main

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// internal/testing/released says how the texts are made.
func TestEveryReleasedCommandLineIsAccepted(t *testing.T) {
	text, err := os.ReadFile(releasedSurface + "/commands.txt")
	require.NoError(t, err)
	for _, section := range strings.Split(string(text), "$ quorate ")[1:] {
		command, help, _ := strings.Cut(section, "\n")
		var now, stderr bytes.Buffer
		if err := run(t.Context(), strings.Fields(command), &now, &stderr, exitInTest); err != nil {
			t.Errorf("quorate %s: %v", command, err)
			continue
		}
		compareUsage(t, command, usageOf(help), usageOf(now.String()))
	}
}

// usage is what a command takes, by its help.
type usage struct {
	// flags have a "=" at the end when they take a value.
	flags []string
	// needed are flags that must be given.
	needed []string
	// arguments is how many may be given, and neededArguments how many must be.
	arguments, neededArguments int
}

var (
	flagLine     = regexp.MustCompile(`(?m)^ {2,6}(?:(-\w), )?(--[\w.-]+)(=?)`)
	neededFlag   = regexp.MustCompile(`--[\w.-]+=`)
	argument     = regexp.MustCompile(`<[\w-]+>`)
	optionalPart = regexp.MustCompile(`\[[^\]]*\]`)
)

func usageOf(help string) usage {
	synopsis, _, _ := strings.Cut(help, "\n\n")
	needed := optionalPart.ReplaceAllString(synopsis, "")
	u := usage{needed: neededFlag.FindAllString(needed, -1), arguments: len(argument.FindAllString(synopsis, -1)), neededArguments: len(argument.FindAllString(needed, -1))}
	for _, found := range flagLine.FindAllStringSubmatch(help, -1) {
		for _, name := range found[1:3] {
			if name != "" {
				u.flags = append(u.flags, name+found[3])
			}
		}
	}
	return u
}

func compareUsage(t *testing.T, command string, released, now usage) {
	t.Helper()
	for _, flag := range released.flags {
		if !slices.Contains(now.flags, flag) {
			t.Errorf("quorate %s does not list %s any more", command, flag)
		}
	}
	for _, flag := range now.needed {
		if !slices.Contains(released.needed, flag) {
			t.Errorf("quorate %s lists %s as needed, which it was not", command, flag)
		}
	}
	if now.arguments < released.arguments || now.neededArguments > released.neededArguments {
		t.Errorf("quorate %s lists %d to %d arguments, and took %d to %d", command, now.neededArguments, now.arguments, released.neededArguments, released.arguments)
	}
}
