package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestACommandLineIsCompleted(t *testing.T) {
	for line, want := range map[string]string{
		"quorate v":          "verify version",
		"quorate c":          "ctl config completion",
		"quorate --config":   "--config.file --config.expand-env",
		"quorate --node":     "--node.name",
		"quorate ctl nodes ": "list describe drain undrain remove ok-to-stop",
		"quorate ctl --url http://h:9242 sets tr":   "transfer",
		"quorate ctl sets list --b":                 "--bucket",
		"quorate ctl sets list --url ctl -o ":       "table json",
		"quorate ctl sets list --output=j":          "--output=json",
		"quorate ctl sets remove --y":               "--yes",
		"quorate ctl sets remove 4 9 --url=x --yes": "--yes",
		"quorate completion ":                       "bash zsh fish",
		"quorate config check ":                     "",
		"quorate --config.file ":                    "",
	} {
		var out bytes.Buffer
		if err := run(t.Context(), []string{"complete", "--", line}, &out, &out, exitInTest); err != nil {
			t.Fatal(err)
		}
		var words []string
		for word := range strings.Lines(out.String()) {
			text, meaning, _ := strings.Cut(word, "\t")
			if strings.TrimSpace(meaning) == "" {
				t.Errorf("%q: %q has no meaning", line, text)
			}
			words = append(words, text)
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%q could go on with %q, want %q", line, got, want)
		}
	}
}

func TestACompletionIsPrintedForEachShell(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		var out bytes.Buffer
		if err := run(t.Context(), []string{"completion", shell}, &out, &out, exitInTest); err != nil || !strings.Contains(out.String(), " complete -- ") {
			t.Errorf("%s: %v: %s", shell, err, &out)
		}
	}
}
