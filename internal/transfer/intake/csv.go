package intake

import (
	"bytes"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// CSV returns the endpoint for CSV files. The parameter format says what their columns have.
func CSV(config Config) http.Handler {
	h := newHandler(config, func(s *stream, query url.Values) (func(), error) {
		format, err := parseCSVFormat(query.Get("format"))
		if err != nil {
			return nil, err
		}
		numbers, err := parseDecimal(query.Get("decimal"))
		t := &csvRows{stream: s, format: format, numbers: numbers, comma: ',', charset: charsetOf(s.request)}
		return t.translate, err
	})
	h.old = true
	return h
}

// csvRows translates the rows of a CSV file.
type csvRows struct {
	*stream

	format  *csvFormat
	numbers csvNumbers
	comma   byte // what is between cells
	width   csvWidth
	// charset is that of the labels. It is nil for UTF-8.
	charset encoding.Encoding
	// doubtedFirst is the line of a first row that may have a number with a comma in two cells, or 0.
	doubtedFirst int

	// Of the current row:
	cells   csvCells
	name    []byte // replaces those of the samples, unless it is empty
	at      int64
	samples []csvSample
}

// csvWidth has the counts of cells, as in csvCells, of the header or else of the first good row.
type csvWidth struct {
	count, filled int
	header        bool
}

// csvSample is a value with the name of its metric.
type csvSample struct {
	name  []byte
	value float64
}

// translate adds the samples of all rows.
func (t *csvRows) translate() {
	t.joinLines(func(line []byte, within bool) bool { return openCell(line, within, t.comma) })
	head := &csvHead{csvRows: t, separators: []byte{'\t', ';', ','}}
	for line, more := t.next(); more; line, more = t.next() {
		line = bytes.TrimSuffix(line, []byte{'\r'})
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if head != nil {
			if line = head.take(line); line == nil {
				continue
			}
			head = nil
		}
		if err := t.cells.split(line, t.comma, t.format.kept()); err != nil {
			t.refuse(misquoted{err})
			continue
		}
		t.checkFirstRow()
		if err := t.row(t.comma); err != nil {
			t.refuse(err)
		}
	}
	if head != nil {
		head.end()
	}
}

// checkFirstRow reports a doubted first row once a narrower one shows that it had a cell too many.
func (t *csvRows) checkFirstRow() {
	if t.doubtedFirst > 0 && t.cells.filled > 0 && t.cells.count >= len(t.format.columns) && t.cells.count < t.width.filled {
		t.refuseLines(t.doubtedFirst, t.doubtedFirst, fmt.Errorf(
			"the row has %d cells, and line %d has %d; if a number in it has a comma, only the digits before that are stored: delete the sample, and put the number in quotes",
			t.width.count, t.line, t.cells.count))
		t.doubtedFirst = 0
	}
}

// row adds the samples of the current cells, which comma has separated.
func (t *csvRows) row(comma byte) error {
	if t.cells.filled == 0 {
		return nil
	}
	if err := t.parse(comma); err != nil {
		return err
	}
	for _, s := range t.samples {
		if len(t.name) > 0 {
			s.name = t.name
		}
		t.add(s.name, sample{t.at, s.value})
	}
	return nil
}

// parse sets the labels, the time and the samples from the current cells.
func (t *csvRows) parse(comma byte) error {
	if err := t.checkWidth(comma); err != nil {
		return err
	}
	t.name, t.at, t.samples = nil, t.arrived, t.samples[:0]
	timed, nameless := !t.format.timed, false
	for i := range t.format.columns {
		column, cell := &t.format.columns[i], t.cells.text[i]
		var err error
		switch text := bytes.TrimSpace(cell); {
		case column.label == metricName:
			cell, err = t.inUTF8(cell)
			t.name = textOf(cell)
		case column.label != "":
			cell, err = t.inUTF8(cell)
			t.labels.add(t.labels.copy(column.label), textOf(cell))
		case len(text) == 0:
		case column.value:
			var value float64
			value, err = t.numbers.parse(text, comma)
			t.samples, nameless = append(t.samples, csvSample{column.metric, value}), nameless || len(column.metric) == 0
		case column.time != nil:
			t.at, err = column.time(string(text))
			timed = true
		}
		if err != nil {
			return fmt.Errorf("column %d: %w", i+1, err)
		}
	}
	switch {
	case len(t.samples) > 0 && !timed:
		return errors.New("the time is missing")
	case nameless && len(t.name) == 0:
		return errors.New("the name of the metric is missing")
	}
	return nil
}

// checkWidth returns an error if cells are missing, or if a separator stands within one.
func (t *csvRows) checkWidth(comma byte) error {
	const advice = "a cell with %q, such as a number with a decimal comma or thousands, must be in quotes"
	switch c := &t.cells; {
	case c.count == 1 && len(t.format.columns) > 1:
		return fmt.Errorf("%q is one cell, and the format has %d columns; commas, semicolons or tabs separate them", shorten(c.text[0]), len(t.format.columns))
	case c.count < len(t.format.columns):
		return fmt.Errorf("the row has %d cells separated by %q, and the format has %d columns", c.count, comma, len(t.format.columns))
	case !t.width.header && comma == ',' && t.numbers.named == ',' && c.count > len(t.format.columns) && t.hasSplitNumber():
		return fmt.Errorf("the row has %d cells, and the format has %d columns; "+advice, c.count, len(t.format.columns), comma)
	case t.width.count == 0, c.count <= t.width.count, c.filled <= t.width.filled:
	case t.width.header:
		return fmt.Errorf("the row has %d cells, and the header has %d; "+advice, c.count, t.width.count, comma)
	case comma == ',' && t.hasSplitNumber():
		return fmt.Errorf("the row has %d cells, and the first row has %d; "+advice, c.count, t.width.count, comma)
	}
	return nil
}

// hasSplitNumber reports whether a value and the cell after it may be one number with a comma.
func (t *csvRows) hasSplitNumber() bool {
	for i, next := range t.cells.text[1:] {
		whole, _, _ := bytes.Cut(next, []byte{'.'})
		if t.format.columns[i].value && isDigits(bytes.TrimLeft(t.cells.text[i], "+-")) && isDigits(whole) {
			return true
		}
	}
	return false
}

// charsetOf returns the encoding that a request names, or nil if that is UTF-8 or unknown.
func charsetOf(r *http.Request) encoding.Encoding {
	_, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if e, err := htmlindex.Get(parameters["charset"]); err == nil && e != unicode.UTF8 {
		return e
	}
	return nil
}

// inUTF8 converts a cell from the sender's charset. Some clients name Latin-1 whatever they send,
// so valid UTF-8 stays then. In other charsets, text may look like UTF-8 by chance.
func (t *csvRows) inUTF8(cell []byte) ([]byte, error) {
	switch {
	case (t.charset == nil || t.charset == charmap.Windows1252) && utf8.Valid(cell):
		return cell, nil
	case t.charset == nil:
		return nil, fmt.Errorf("%q is not valid UTF-8; save the file as CSV UTF-8, or name its encoding, as in Content-Type: text/csv; charset=windows-1252", shorten(cell))
	}
	text, err := t.charset.NewDecoder().Bytes(cell)
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
		return nil, fmt.Errorf("%q is not in the charset that the request names; save the file as CSV UTF-8", shorten(cell))
	}
	return text, nil
}

// textOf returns the text of a cell. See sampletext.ParseCell.
func textOf(cell []byte) []byte {
	if len(cell) > 0 && cell[0] == '\'' {
		return []byte(sampletext.ParseCell(string(cell)))
	}
	return cell
}
