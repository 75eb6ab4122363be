package promql

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// jsonLines is VictoriaMetrics' format of JSON lines. Each line has samples of one series.
type jsonLines sampletext.JSONLines

// jsonLinesOf returns the shape of /export.
func jsonLinesOf(r *http.Request) (exportShape, error) {
	if format := r.Form.Get("format"); format != "" {
		return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: %q is not supported, this endpoint returns JSON lines", "format", format)
	}
	return new(jsonLines), nil
}

func (*jsonLines) contentType() string { return "application/stream+json; charset=utf-8" }

func (*jsonLines) head() []byte { return nil }

func (j *jsonLines) append(to []byte, of *sampletext.Run) []byte {
	return (*sampletext.JSONLines)(j).Append(to, of)
}

// csvRows has a row for each sample, with the columns that the request asks for.
type csvRows struct {
	columns []csvColumn
	cells   [][]byte // of the labels' columns for the current series
}

// csvColumn appends a cell of a sample. For the column of a label, it is nil.
type csvColumn struct {
	name   string
	append func(to []byte, at int64, value float64) []byte
}

// csvTimeFormats are the formats of a column __timestamp__.
var csvTimeFormats = map[string]func(to []byte, at int64, _ float64) []byte{
	"unix_s":  func(to []byte, at int64, _ float64) []byte { return strconv.AppendInt(to, at/1000, 10) },
	"unix_ms": func(to []byte, at int64, _ float64) []byte { return strconv.AppendInt(to, at, 10) },
	"unix_ns": func(to []byte, at int64, _ float64) []byte { return append(strconv.AppendInt(to, at, 10), "000000"...) },
	"rfc3339": func(to []byte, at int64, _ float64) []byte {
		return time.UnixMilli(at).UTC().AppendFormat(to, "2006-01-02T15:04:05.999Z07:00")
	},
}

// csvRowsOf returns the shape of /export/csv.
func csvRowsOf(r *http.Request) (exportShape, error) {
	format := r.Form.Get("format")
	if format == "" {
		return nil, quorate.Errorf(quorate.Invalid, "no format parameter provided: it lists the columns, such as __name__,job,__value__,__timestamp__:unix_ms")
	}
	rows := new(csvRows)
	for name := range strings.SplitSeq(format, ",") {
		c := csvColumn{name: name}
		of, layout, given := strings.Cut(name, ":")
		switch {
		case name == "":
			return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: %q has an empty column", "format", format)
		case name == "__value__":
			c.append = func(to []byte, _ int64, v float64) []byte { return sampletext.AppendCSVValue(to, v) }
		case of == "__timestamp__":
			if !given {
				layout = "unix_ms"
			}
			custom, isCustom := strings.CutPrefix(layout, "custom:")
			c.append = csvTimeFormats[layout]
			if isCustom {
				c.append = func(to []byte, at int64, _ float64) []byte {
					return sampletext.AppendCell(to, time.UnixMilli(at).UTC().Format(custom))
				}
			}
			if c.append == nil {
				return nil, quorate.Errorf(quorate.Invalid, "invalid parameter %q: the time format %q is not one of unix_s, unix_ms, unix_ns, rfc3339 and custom:LAYOUT", "format", layout)
			}
		}
		rows.columns = append(rows.columns, c)
	}
	rows.cells = make([][]byte, len(rows.columns))
	return rows, nil
}

func (*csvRows) contentType() string { return "text/csv; charset=utf-8" }

func (c *csvRows) head() (names []byte) {
	for _, column := range c.columns {
		names = append(sampletext.AppendCell(names, column.name), ',')
	}
	names[len(names)-1] = '\n'
	return names
}

func (c *csvRows) append(to []byte, of *sampletext.Run) []byte {
	for i, column := range c.columns {
		if column.append == nil {
			c.cells[i] = sampletext.AppendCell(c.cells[i][:0], of.Series.Get(column.name))
		}
	}
	for row, at := range of.Times {
		for i, column := range c.columns {
			if column.append == nil {
				to = append(to, c.cells[i]...)
			} else {
				to = column.append(to, at, of.Values[row])
			}
			to = append(to, ',')
		}
		to[len(to)-1] = '\n'
	}
	return to
}
