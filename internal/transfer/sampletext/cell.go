package sampletext

import "strings"

// startsFormula has the characters with which a cell begins that a spreadsheet evaluates.
const startsFormula = "=+-@\t\r"

// guarded reports whether a text begins with a character of startsFormula, after any number
// of apostrophes.
func guarded(text string) bool {
	text = strings.TrimLeft(text, "'")
	return text != "" && strings.IndexByte(startsFormula, text[0]) >= 0
}

// AppendCell appends a text as a CSV cell, in quotes where RFC 4180 wants them, and around
// spaces at its ends, which readers remove otherwise. A text that a spreadsheet would evaluate
// gets an apostrophe before it, and so does one that looks as if it had got one. ParseCell
// removes it.
func AppendCell(to []byte, text string) []byte {
	quoted := strings.ContainsAny(text, "\",\r\n") || strings.TrimSpace(text) != text
	if quoted {
		to = append(to, '"')
	}
	if guarded(text) {
		to = append(to, '\'')
	}
	if !quoted {
		return append(to, text...)
	}
	for {
		before, after, more := strings.Cut(text, `"`)
		to = append(to, before...)
		if !more {
			return append(to, '"')
		}
		to, text = append(to, `""`...), after
	}
}

// ParseCell returns the text of a CSV cell that was written by AppendCell, without its
// quotes. Cells of others stay as they are, unless they begin with an apostrophe before a
// formula, where a spreadsheet does not show it either.
func ParseCell(cell string) string {
	if cell != "" && cell[0] == '\'' && guarded(cell) {
		return cell[1:]
	}
	return cell
}
