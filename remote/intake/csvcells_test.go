package intake

import (
	"slices"
	"strings"
	"testing"
)

// FuzzPlainRecord checks that the short way to split a record gives the cells of encoding/csv.
func FuzzPlainRecord(f *testing.F) {
	for i, record := range []string{"a\t\t b \t", `"a;b";" c ";;""`, "\"a\nb\"|\u00a0c|", `1,"a""b",2`, `a "b"  c`, "a\r\t\"b", "a long cell;and 'another' one ;sehr schön"} {
		f.Add(uint8(i), record)
	}
	f.Fuzz(func(t *testing.T, choice uint8, record string) {
		const separators = usualSeparators + " "
		separator := separators[int(choice)%len(separators)]
		if isPlainText(record) == strings.ContainsFunc(record, func(c rune) bool { return c > 0x7f || c == '\'' }) {
			t.Errorf("%q is plain text: %v", record, isPlainText(record))
		}
		s := newCSVSplitter()
		if strings.TrimSpace(record) == "" || !s.splitPlain(record, separator) {
			return
		}
		if want, err := s.splitAny([]byte(record), rune(separator)); err != nil || !slices.Equal(s.plain, want) {
			t.Errorf("%q between %q is %q, want %q, %v", record, separator, s.plain, want, err)
		}
	})
}
