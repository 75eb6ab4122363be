package intake

import (
	"bytes"
	"errors"
	"fmt"
)

// csvCells are the cells of a row. They point into its line.
type csvCells struct {
	// text has the first cells, without their quotes and without the spaces around them.
	text [][]byte
	// count is the number of all cells, and filled the number up to the last that is not empty.
	count, filled int
}

var errLoneCR = errors.New("a carriage return stands within the row; end all lines in the same way, or put the cell in quotes")

// split splits a line at comma and keeps the text of so many cells. Its errors are about quotes
// and line ends.
func (c *csvCells) split(line []byte, comma byte, keep int) error {
	c.text, c.count, c.filled = c.text[:0], 0, 0
	returns := bytes.IndexByte(line, '\r') >= 0
	for more := true; more; {
		var cell []byte
		if start := openingQuote(line, comma); start >= 0 {
			var err error
			if cell, line, more, err = cutQuoted(line[start:], comma); err != nil {
				if c.count >= keep { // the format ignores the rest
					return nil
				}
				return fmt.Errorf("column %d: %w", c.count+1, err)
			}
		} else {
			cell, line, more = bytes.Cut(line, []byte{comma})
			if cell = bytes.TrimSpace(cell); returns && bytes.IndexByte(cell, '\r') >= 0 {
				return errLoneCR
			}
		}
		if c.count++; c.count <= keep {
			c.text = append(c.text, cell)
		}
		if len(cell) > 0 {
			c.filled = c.count
		}
	}
	return nil
}

// cutQuoted returns the cell that a text begins with after its opening quote, and the cells after
// it. more reports whether there are any.
func cutQuoted(text []byte, comma byte) (cell, rest []byte, more bool, err error) {
	end, doubled := closingQuote(text)
	if end < 0 {
		return nil, nil, false, errors.New("the quote is not closed")
	}
	after, rest, more := bytes.Cut(text[end+1:], []byte{comma})
	if len(bytes.TrimSpace(after)) > 0 {
		return nil, nil, false, errors.New("there is text after the closing quote")
	}
	if cell = text[:end]; doubled {
		cell = bytes.ReplaceAll(cell, []byte(`""`), []byte(`"`))
	}
	return cell, rest, more, nil
}

// openingQuote returns where the text of a cell begins that is in quotes, or -1.
func openingQuote(text []byte, comma byte) int {
	for i, c := range text {
		switch {
		case c == '"':
			return i + 1
		case c == comma, c != ' ' && c != '\t':
			return -1
		}
	}
	return -1
}

// closingQuote returns the index of the quote that ends a text, or -1. doubled reports whether
// there are doubled ones before it.
func closingQuote(text []byte) (end int, doubled bool) {
	for i := 0; i < len(text); i++ {
		next := bytes.IndexByte(text[i:], '"')
		if next < 0 {
			break
		}
		if i += next; i+1 == len(text) || text[i+1] != '"' {
			return i, doubled
		}
		i++
		doubled = true
	}
	return -1, doubled
}

// openCell reports whether a line ends within a cell in quotes.
func openCell(line []byte, within bool, comma byte) bool {
	for {
		if !within {
			start := openingQuote(line, comma)
			if start < 0 {
				_, rest, more := bytes.Cut(line, []byte{comma})
				if line = rest; !more {
					return false
				}
				continue
			}
			line = line[start:]
		}
		end, _ := closingQuote(line)
		if end < 0 {
			return true
		}
		_, rest, more := bytes.Cut(line[end+1:], []byte{comma})
		if line, within = rest, false; !more {
			return false
		}
	}
}
