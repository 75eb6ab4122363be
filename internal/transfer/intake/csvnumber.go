package intake

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// csvNumbers reads the values of a file. All of them have a decimal point, or all a decimal comma.
type csvNumbers struct {
	// mark is the decimal mark, or 0 until the parameter decimal or a value has shown it.
	mark byte
	// named is the mark of the parameter, or 0.
	named byte
}

// parseDecimal reads the parameter decimal.
func parseDecimal(text string) (csvNumbers, error) {
	switch text {
	case "":
		return csvNumbers{}, nil
	case "point":
		return csvNumbers{'.', '.'}, nil
	case "comma":
		return csvNumbers{',', ','}, nil
	}
	return csvNumbers{}, quorate.Errorf(quorate.Invalid, "decimal is %q, must be point or comma", text)
}

// parse reads a value in a file with this separator between its cells.
func (n *csvNumbers) parse(cell []byte, separator byte) (float64, error) {
	text, mark := string(cell), byte('.')
	at := strings.IndexByte(text, '.')
	if at < 0 {
		if at = strings.IndexByte(text, ','); at >= 0 {
			text, mark = text[:at]+"."+text[at+1:], ','
		}
	}
	value, err := sampletext.ParseCSVValue(text)
	switch {
	case err != nil:
		return 0, notANumber(string(cell))
	case at < 0, mark == n.mark:
		return value, nil
	case n.mark != 0:
		return 0, fmt.Errorf("%q has a %s, but the file's numbers have a decimal %s; write them without thousands separators", shorten(cell), markName(mark), markName(n.mark))
	case (mark == ',' || separator == ';') && mayBeThousands(text, at):
		// Where a point separates thousands, spreadsheets write semicolons between cells.
		return 0, fmt.Errorf("%q may have a thousands separator or a decimal %s; if it means %s, remove the separator, and if it means %v, add the parameter decimal=%[2]s",
			cell, markName(mark), text[:at]+text[at+1:], value)
	}
	n.mark = mark
	return value, nil
}

func markName(mark byte) string {
	if mark == ',' {
		return "comma"
	}
	return "point"
}

// mayBeThousands reports whether the only mark in a number stands where a thousands separator would.
func mayBeThousands(number string, mark int) bool {
	whole, fraction := strings.TrimLeft(number[:mark], "+-"), number[mark+1:]
	return isDigits(whole) && len(whole) <= 3 && whole[0] != '0' && isDigits(fraction) && len(fraction) == 3
}

func notANumber(cell string) error {
	digits := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || strings.ContainsRune(".,'’", r) {
			return -1
		}
		return r
	}, strings.TrimLeft(cell, "+-"))
	if isDigits(digits) {
		return fmt.Errorf("%q is no number like 1234.5; write it without thousands separators", shorten(cell))
	}
	return fmt.Errorf("%+q is no number like 21.5", shorten(cell))
}

// isDigits reports whether a text has digits, and nothing else.
func isDigits[T ~string | ~[]byte](text T) bool {
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return false
		}
	}
	return len(text) > 0
}
