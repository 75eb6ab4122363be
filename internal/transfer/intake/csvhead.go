package intake

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// csvHead reads the rows of a file up to the first good row of data. It finds the separator, and
// tells titles and the header from bad rows. In doubt a row is a bad one, so that the sender
// learns of it.
type csvHead struct {
	*csvRows

	// separators are those that the file may have. The comma is the last: where two fit, it is
	// more likely a part of a cell.
	separators []byte
	// header is the latest one, or nil.
	header *csvHeader
	// data reports that there was a row of data, though a bad one.
	data bool
	// skipped is the first row that was left out, and doubted the first of those that may be data.
	skipped, doubted skippedRow
	// ambiguous is the first header that is a good row of data by another separator. Only a row with
	// its own separator after it shows that it was a header.
	ambiguous skippedRow
	// rival is the separator that a rejected row had besides the comma, or 0.
	rival byte
}

// csvHeader is a row with the names of the columns.
type csvHeader struct {
	// widths has its width by each separator that gives it enough cells.
	widths map[byte]csvWidth
	// named means that it has a name of the format, which a title may have too. complete means that it has all.
	named, complete bool
}

// skippedRow is a line with the reason why it is no data. The zero value is none.
type skippedRow struct {
	line int
	why  error
}

// rowKind is what a row seems to be. Of the kinds that it has with different separators, the
// highest counts.
type rowKind uint8

const (
	rowShortTitle rowKind = iota // too few cells, and no number where the format has one
	rowMisquoted
	rowTitle     // no values
	rowShortData // too few cells
	rowWords     // words in the place of values: a header, or a bad row
	rowHeader    // words in the place of the time, too
	rowBadData
	rowData
	rowNamed // a header with a name of the format
)

// take handles a line that is not empty. If it is the first good row, the head has ended: take sets
// the separator and the file's width, and returns the row for the caller to store. Otherwise it
// returns nil. The argument is no longer valid afterwards.
func (h *csvHead) take(line []byte) (first []byte) {
	if comma, says := bytes.CutPrefix(line, []byte("sep=")); says && len(comma) == 1 { // for Excel
		h.separators, h.comma = []byte{comma[0]}, comma[0]
		return nil
	}
	kind, fitting := h.judge(line)
	if other := h.rivalSeparator(line, kind, fitting); other != 0 {
		line = bytes.Clone(line) // the next line may take its place in the buffer
		if kind, fitting = h.judgeByNextRow(line, other); h.failure != nil {
			return nil
		}
	}
	if kind == rowData {
		if fitting = h.narrow(h.withRival(line, fitting)); len(fitting) > 1 {
			h.rival = fitting[0]
			h.beginData()
			h.refuse(fmt.Errorf("the cells may be separated by %q or by %q; add the parameter decimal=comma or decimal=point, or a first line like sep=%[1]c", fitting[0], fitting[1]))
			return nil
		}
	}
	comma := fitting[0]
	if err := h.cells.split(line, comma, h.format.kept()); err != nil {
		h.refuse(misquoted{err})
		return nil
	}
	switch {
	case kind == rowData:
		h.beginData()
		h.comma, h.width = comma, csvWidth{count: h.cells.count, filled: h.cells.filled}
		if h.header != nil && h.header.has(comma) {
			h.width = h.header.widths[comma]
		} else if comma == ',' && h.numbers.named != ',' && h.cells.count > len(h.format.columns) && h.hasSplitNumber() {
			h.doubtedFirst = h.line
		}
		return line
	case h.cells.filled == 0:
	case kind == rowNamed, kind == rowHeader && !h.data, kind == rowWords && !h.data && (h.header == nil || !h.header.has(comma)):
		h.takeHeader(line, comma, kind == rowNamed)
		h.noteAmbiguousHeader(line, comma)
	case kind == rowTitle && !h.data, kind == rowShortTitle && !h.data:
		h.skip(kind == rowShortTitle && bytes.ContainsFunc(line, unicode.IsDigit))
		if kind == rowTitle && comma == h.comma { // a row without values confirms the header, too
			h.ambiguous = skippedRow{}
		}
	default:
		h.beginData()
		if err := h.row(comma); err != nil {
			h.refuse(err)
		}
	}
	return nil
}

// judge returns the kind of a row and the separators that give it this kind.
func (h *csvHead) judge(line []byte) (best rowKind, fitting []byte) {
	if h.knowsSeparator() { // a label of a row must not make it the header of another separator
		if kind := h.kindBy(line, h.comma); kind == rowData || kind == rowBadData || kind == rowTitle {
			return kind, []byte{h.comma}
		}
	}
	for i, comma := range h.separators {
		if i < len(h.separators)-1 && bytes.IndexByte(line, comma) < 0 {
			continue
		}
		kind := h.kindBy(line, comma)
		if (kind == rowData || kind == rowBadData) && h.header != nil && !h.header.allows(comma) {
			continue
		}
		if kind > best {
			best, fitting = kind, nil
		}
		if kind == best {
			fitting = append(fitting, comma)
		}
	}
	if fitting == nil { // it fits only a separator that the header does not have
		return rowShortData, []byte{h.comma}
	}
	return best, fitting
}

// knowsSeparator reports whether a header with all names of the format has shown the separator.
func (h *csvHead) knowsSeparator() bool {
	return h.header != nil && h.header.complete && h.header.has(h.comma)
}

// kindBy returns the kind that a row has with one separator. It replaces the current cells.
func (h *csvHead) kindBy(line []byte, comma byte) rowKind {
	if h.cells.split(line, comma, h.format.kept()) != nil {
		return rowMisquoted
	}
	return h.kind()
}

func (h *csvHeader) has(comma byte) bool { return h.widths[comma].count > 0 }

// allows reports whether the data may have a separator. What seems to be a header may be a title
// with a comma.
func (h *csvHeader) allows(comma byte) bool { return h.has(comma) || comma != ',' && !h.named }

// narrow returns those of the separators of a good row that the parameter decimal leaves.
func (h *csvHead) narrow(fitting []byte) []byte {
	if len(fitting) == 1 || !slices.Contains(fitting, ',') {
		return fitting[:1]
	}
	switch h.numbers.mark {
	case ',':
		return fitting[:1]
	case '.':
		return []byte{','}
	}
	return fitting
}

// kind returns the kind of the current cells.
func (h *csvHead) kind() rowKind {
	var numbers, words, likeData, wordForTime, named bool
	for i, cell := range h.cells.text[:min(len(h.cells.text), len(h.format.columns))] {
		column, text := &h.format.columns[i], strings.TrimSpace(string(cell))
		switch {
		case text == "":
		case column.value && isNumeric(text):
			numbers = true
		case column.value:
			words, likeData = true, likeData || isLikeValue(text)
		case column.time != nil:
			_, err := column.time(text)
			numbers, likeData = numbers || err == nil, likeData || err != nil && isDigits(text[:1])
			wordForTime = err != nil && !strings.ContainsFunc(text, unicode.IsDigit)
		}
		named = named || text != "" && strings.EqualFold(text, column.name())
	}
	short := h.cells.count < len(h.format.columns)
	switch {
	case short && numbers:
		return rowShortData
	case short:
		return rowShortTitle
	case numbers && (words || likeData || wordForTime):
		return rowBadData
	case numbers:
		return rowData
	case !words:
		return rowTitle
	case named:
		return rowNamed
	case wordForTime:
		return rowHeader
	case likeData:
		return rowBadData
	}
	return rowWords
}

// isNumeric reports whether a text is a number in some notation, which may be a wrong one.
func isNumeric(text string) bool {
	if _, err := sampletext.ParseCSVValue(strings.Replace(text, ",", ".", 1)); err == nil {
		return true
	}
	return strings.ContainsFunc(text, unicode.IsDigit) && !strings.ContainsFunc(text, unicode.IsLetter)
}

// isLikeValue reports whether a text that is no number stands for a value rather than for the name
// of a column: "21 kg", "ca. 21", "n/a" and "#DIV/0!" do, "load1" and "PM2.5" do not.
func isLikeValue(text string) bool {
	if text[0] == '#' && strings.ToUpper(text) == text && len(text) > 1 || slices.Contains([]string{"n/a", "na", "none", "-", "–", "?", "true", "false"}, strings.ToLower(text)) {
		return true
	}
	return slices.ContainsFunc(strings.Fields(text), func(word string) bool {
		return isDigits(word[:1]) || isNumeric(word)
	})
}

// takeHeader makes the current cells the header. The rows before it were titles.
func (h *csvHead) takeHeader(line []byte, comma byte, named bool) {
	h.skip(false)
	h.doubted = skippedRow{}
	if err := h.format.checkOrder(h.cells.text); err != nil {
		h.failure = quorate.Errorf(quorate.Invalid, "line %d: %w; nothing is stored", h.line, err)
		return
	}
	h.header = &csvHeader{widths: make(map[byte]csvWidth), named: named, complete: named && h.format.isNamedBy(h.cells.text)}
	h.comma = comma
	for _, other := range h.separators {
		var cells csvCells
		if cells.split(line, other, h.format.kept()) == nil && cells.count >= len(h.format.columns) && (other == comma || !named && cells.count > 1) {
			h.header.widths[other] = csvWidth{cells.count, cells.filled, true}
		}
	}
}

// isNamedBy reports whether a header has each name of the format in its column. It needs at least
// two, because a title such as "Station North, pm25" may have one by chance.
func (f *csvFormat) isNamedBy(header [][]byte) bool {
	names := 0
	for i := range f.columns {
		name := f.columns[i].name()
		if name == "" {
			continue
		}
		if !bytes.EqualFold(header[i], []byte(name)) {
			return false
		}
		names++
	}
	return names > 1
}

// checkOrder returns an error if a header has a name of the format in the place of another one.
func (f *csvFormat) checkOrder(header [][]byte) error {
	for i := range f.columns {
		if c := &f.columns[i]; c.name() == "" && c.time == nil || bytes.EqualFold(header[i], []byte(c.name())) {
			continue
		}
		for j := range f.columns {
			if name := []byte(f.columns[j].name()); len(name) > 0 && bytes.EqualFold(header[i], name) && !bytes.EqualFold(header[j], name) {
				return fmt.Errorf("the header has %q in column %d, but the format has it in column %d", name, i+1, j+1)
			}
		}
	}
	return nil
}

// skip leaves the current row out.
func (h *csvHead) skip(doubt bool) {
	row := skippedRow{h.line, h.parse(h.comma)}
	if row.why == nil {
		row.why = errors.New("the row has no value")
	}
	if h.skipped.line == 0 {
		h.skipped = row
	}
	if doubt && h.doubted.line == 0 {
		h.doubted = row
	}
}

// beginData notes a row of data. No header has explained the doubted rows before it.
func (h *csvHead) beginData() {
	if h.data = true; h.doubted.line > 0 {
		h.refuseUnreadable(h.doubted.line, h.doubted.why)
		h.doubted = skippedRow{}
	}
}

// end reports a file without a good row, unless it is a table without rows.
func (h *csvHead) end() {
	switch {
	case h.failure != nil:
	case h.ambiguous.line > 0:
		h.refuseUnreadable(h.ambiguous.line, h.ambiguous.why)
	case h.data, h.refusals > 0:
	case h.doubted.line > 0:
		h.beginData()
	case h.skipped.line > 0 && (h.header == nil || !h.header.named):
		h.refuseUnreadable(h.skipped.line, fmt.Errorf("%w; no row fits the format: the file has only a header, or other columns", h.skipped.why))
	}
}
