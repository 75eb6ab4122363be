package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// internal/testing/released says how the lists are made.
func TestEveryReleasedSettingTakesItsValues(t *testing.T) {
	files, err := filepath.Glob("../testing/released/testdata/*/settings.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no lists of released settings: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			word := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
			for _, value := range word[1:] {
				l := newLoader()
				l.set(file, word[0], value)
				for _, err := range l.errs {
					t.Error(err)
				}
			}
		}
	}
}
