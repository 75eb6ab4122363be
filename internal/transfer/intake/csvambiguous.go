package intake

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
)

var (
	decimalComma     = regexp.MustCompile(`\d,\d+([^.\d]|$)`)
	decimalCommaCell = regexp.MustCompile(`^ *[-+]?\d+,\d+ *$`)
)

// mayHaveDecimalComma reports whether a comma in a line may belong to a number instead of separating
// cells. A quote after a comma shows that commas do separate them.
func mayHaveDecimalComma(line []byte) bool {
	return decimalComma.Match(line) && !bytes.Contains(line, []byte(`,"`))
}

// hasDecimalCommaCell reports whether a whole cell of a line is a number such as 3,5, by a separator.
func hasDecimalCommaCell(line []byte, separator byte) bool {
	for cell := range bytes.SplitSeq(line, []byte{separator}) {
		if decimalCommaCell.Match(cell) {
			return true
		}
	}
	return false
}

// rivalSeparator returns the separator that a file may have although one of its lines is data only
// between commas, or 0. The header "Raum;PM2,5" is such a line: it may also be the value 5 with the
// label "Raum;PM2". Only a separator before the first comma counts. It replaces the current cells.
func (h *csvHead) rivalSeparator(line []byte, kind rowKind, fitting []byte) byte {
	if len(line) > lineBuffer { // the caller copies the line, and has no memory for a longer one
		return 0
	}
	if kind != rowData || fitting[0] != ',' || !mayHaveDecimalComma(line) {
		return 0
	}
	firstCell, _, _ := bytes.Cut(line, []byte{','})
	for _, other := range h.separators {
		allowed := h.header == nil || h.header.allows(other)
		if allowed && bytes.IndexByte(firstCell, other) >= 0 && h.hasAllColumns(line, other) {
			return other
		}
	}
	return 0
}

// hasAllColumns reports whether a line has enough cells by a separator. It replaces the current cells.
func (h *csvHead) hasAllColumns(line []byte, comma byte) bool {
	return h.cells.split(line, comma, h.format.kept()) == nil && h.cells.count >= len(h.format.columns)
}

// judgeByNextRow is judge for a line with a rival separator. It waits for the next row, which
// decides between the rival and the comma. If the rival wins, it is the only separator from then on.
func (h *csvHead) judgeByNextRow(line []byte, rival byte) (rowKind, []byte) {
	fitting := h.narrow(h.separatorsOf(h.records.peek(), rival))
	if !slices.Equal(fitting, []byte{rival}) {
		return rowData, fitting
	}
	h.noteAmbiguousHeader(line, rival)
	h.separators, h.comma = fitting, rival
	return h.judge(line)
}

// separatorsOf returns the separator that a row speaks for: a rival, the comma, or both.
func (h *csvHead) separatorsOf(row []byte, rival byte) []byte {
	if row == nil {
		return []byte{','}
	}
	row = bytes.TrimSuffix(row, []byte{'\r'})
	byRival, byComma := h.kindBy(row, rival), h.kindBy(row, ',')
	hasGap := byRival == rowTitle || byRival == rowBadData && h.numbers.named == ','
	fitsRival := byRival == rowData || hasGap && hasDecimalCommaCell(row, rival)
	switch {
	case fitsRival && byComma == rowData && mayHaveDecimalComma(row): // "West;11,5" and "West;;3,5"
		return []byte{rival, ','}
	case byComma == rowData, byComma == rowTitle: // "West,11" and "West,"
		return []byte{','}
	case byComma == rowBadData && byRival != rowData: // West,n/a
		return []byte{','}
	case byRival == rowData, byRival == rowTitle, byRival == rowBadData: // "West;11", "West;" and "West;n/a"
		return []byte{rival}
	case h.numbers.named == ',': // the row fits neither, but decimal commas speak against commas between cells
		return []byte{rival}
	}
	return []byte{','}
}

// withRival returns the separators of a good row. After a row that has fitted two, one such as
// "West;;3,5" does not decide for the comma just because its value is missing by the other.
func (h *csvHead) withRival(row []byte, fitting []byte) []byte {
	if !slices.Contains(h.separators, h.rival) || !slices.Equal(fitting, []byte{','}) {
		return fitting
	}
	return h.separatorsOf(row, h.rival)
}

// noteAmbiguousHeader remembers a header that is a good row of data by another separator.
func (h *csvHead) noteAmbiguousHeader(line []byte, comma byte) {
	for _, other := range h.separators {
		if h.ambiguous.line == 0 && h.isGoodRow(line, other) {
			why := fmt.Errorf("the row may be a header or data; add a first line sep=%c if it is a header, or sep=%c if it is data", comma, other)
			h.ambiguous = skippedRow{h.line, why}
		}
	}
}

// isGoodRow reports whether a row could be stored with one separator. It replaces the current cells.
func (h *csvHead) isGoodRow(line []byte, comma byte) bool {
	if comma == h.numbers.named && mayHaveDecimalComma(line) { // as in narrow
		return false
	}
	defer func(before csvNumbers) { h.numbers = before }(h.numbers)
	return h.kindBy(line, comma) == rowData && h.parse(comma) == nil
}
