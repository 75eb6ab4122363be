package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// column is one column of a table: its title, and the field that it shows.
type column struct{ title, field string }

// record is a JSON object that keeps the order of its fields, because nodes send them
// in a readable order.
type record struct {
	fields []string
	values map[string]any
}

// UnmarshalJSON decodes an object. Nested objects become records, too, also in lists.
func (r *record) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	if brace, err := decoder.Token(); err != nil || brace != json.Delim('{') {
		return errors.Join(err, fmt.Errorf("%.100s is not a JSON object", data))
	}
	*r = record{values: make(map[string]any)}
	for decoder.More() {
		field, err := decoder.Token()
		if err != nil {
			return err
		}
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return err
		}
		name := fmt.Sprint(field)
		r.fields = append(r.fields, name)
		if r.values[name], err = valueOf(value); err != nil {
			return err
		}
	}
	return nil
}

// valueOf decodes a value into a record, a list of values, or a JSON scalar.
func valueOf(data json.RawMessage) (any, error) {
	switch data[0] {
	case '{':
		var r record
		err := json.Unmarshal(data, &r)
		return r, err
	case '[':
		var elements []json.RawMessage
		if err := json.Unmarshal(data, &elements); err != nil {
			return nil, err
		}
		list := make([]any, len(elements))
		for i, element := range elements {
			var err error
			if list[i], err = valueOf(element); err != nil {
				return nil, err
			}
		}
		return list, nil
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber() // floats cannot represent the large numbers of sets
	var value any
	err := decoder.Decode(&value)
	return value, err
}

// printJSON prints indented JSON.
func printJSON(w io.Writer, data json.RawMessage) error {
	var out bytes.Buffer
	if err := json.Indent(&out, data, "", "  "); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, out.String())
	return err
}

// printTable prints a list of objects as a table. It prints one object as lines of name
// and value, followed by a table for each list of objects in it. Without columns it
// shows all fields in their original order.
func printTable(w io.Writer, data json.RawMessage, columns []column) error {
	if len(data) == 0 || data[0] != '[' {
		var object record
		if err := json.Unmarshal(data, &object); err != nil {
			return err
		}
		return printObject(w, object)
	}
	var rows []record
	if err := json.Unmarshal(data, &rows); err != nil {
		return err
	}
	return printRows(w, rows, columns)
}

func printRows(w io.Writer, rows []record, columns []column) error {
	if len(columns) == 0 {
		for _, row := range rows {
			next := 0 // position for a field that earlier rows do not have
			for _, field := range row.fields {
				at := slices.IndexFunc(columns, func(c column) bool { return c.field == field })
				if at < 0 {
					at = next
					columns = slices.Insert(columns, at, column{strings.ReplaceAll(field, "_", " "), field})
				}
				next = at + 1
			}
		}
	}
	titles := make([]string, len(columns))
	for i, c := range columns {
		titles[i] = strings.ToUpper(c.title)
	}
	var lines strings.Builder
	lines.WriteString(strings.Join(titles, "\t") + "\n")
	for _, row := range rows {
		cells := make([]string, len(columns))
		for i, c := range columns {
			cells[i] = row.cell(c.field)
		}
		lines.WriteString(strings.Join(cells, "\t") + "\n")
	}
	return writeAligned(w, lines.String())
}

func printObject(w io.Writer, object record) error {
	var lines strings.Builder
	var tables []string
	for _, field := range object.fields {
		if _, ok := objectsOf(object.values[field]); ok {
			tables = append(tables, field)
			continue
		}
		lines.WriteString(field + "\t" + object.cell(field) + "\n")
	}
	if err := writeAligned(w, lines.String()); err != nil {
		return err
	}
	for _, field := range tables {
		rows, _ := objectsOf(object.values[field])
		if _, err := fmt.Fprintf(w, "\n%s:\n", field); err != nil {
			return err
		}
		if err := printRows(w, rows, nil); err != nil {
			return err
		}
	}
	return nil
}

// objectsOf returns a list of objects, and whether the value is a non-empty one.
func objectsOf(value any) ([]record, bool) {
	list, ok := value.([]any)
	if !ok || len(list) == 0 {
		return nil, false
	}
	rows := make([]record, len(list))
	for i, element := range list {
		if rows[i], ok = element.(record); !ok {
			return nil, false
		}
	}
	return rows, true
}

// writeAligned writes lines of tab-separated cells as aligned columns.
func writeAligned(w io.Writer, lines string) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if _, err := io.WriteString(t, lines); err != nil {
		return err
	}
	return t.Flush()
}

// cell formats a field for a table.
func (r *record) cell(field string) string {
	if number, ok := r.values[field].(json.Number); ok {
		return formatNumber(field, number)
	}
	return cell(r.values[field])
}

// cell formats a value for a table: a list on one line, a missing value as a dash.
func cell(value any) string {
	switch v := value.(type) {
	case nil:
		return "-"
	case string:
		return cmp.Or(v, "-")
	case []any:
		parts := make([]string, len(v))
		for i, element := range v {
			parts[i] = cell(element)
		}
		if len(parts) == 0 {
			return "-"
		}
		return strings.Join(parts, ", ")
	case record:
		parts := make([]string, 0, len(v.fields))
		for _, field := range v.fields {
			parts = append(parts, field+"="+v.cell(field))
		}
		return strings.Join(parts, " ")
	default:
		return fmt.Sprint(v)
	}
}
