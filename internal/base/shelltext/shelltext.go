// Package shelltext writes commands that people paste into a POSIX shell.
package shelltext

import (
	"strings"
	"unicode"
)

// Word quotes a text as one argument, unless a shell takes it as it is.
func Word(text string) string {
	special := func(r rune) bool {
		return !strings.ContainsRune("-_=./:,@%+", r) && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Line returns a command, which is not quoted, followed by arguments.
func Line(command string, args ...string) string {
	words := []string{command}
	for _, arg := range args {
		words = append(words, Word(arg))
	}
	return strings.Join(words, " ")
}
