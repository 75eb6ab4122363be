package sampletext

import (
	"encoding/csv"
	"encoding/json"
	"math"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/model/deltamark"
)

var values = []float64{
	0, math.Copysign(0, -1), 1, -1, 0.1, 1.5e-7, 1 << 53, 1<<53 + 2, -1e21, 123456789.125, math.MaxFloat64, math.SmallestNonzeroFloat64,
	math.Inf(1), math.Inf(-1), math.NaN(), Stale(),
}

func TestEveryValueComesBackFromJSON(t *testing.T) {
	for _, v := range values {
		text := appendValues(nil, []float64{v})
		var back any
		if err := json.Unmarshal(text, &back); err != nil {
			t.Errorf("%v is %s: %v", v, text, err)
			continue
		}
		got, ok := back.(float64)
		switch back := back.(type) {
		case nil:
			got, ok = Stale(), true
		case string:
			got, ok = SpecialValue(back)
		}
		if !ok || math.Float64bits(got) != math.Float64bits(v) {
			t.Errorf("%v is %s, which is read as %v", v, text, got)
		}
	}
	for text, want := range map[string]bool{"NULL": true, "infinity": true, "-INF": true, "nan": true, "": false, "1": false, "x": false} {
		if v, ok := SpecialValue(text); ok != want {
			t.Errorf("%q is read as %v, %v", text, v, ok)
		}
	}
}

func TestEveryValueComesBackFromCSV(t *testing.T) {
	for _, v := range values {
		text := string(AppendCSVValue(nil, v))
		if got, err := ParseCSVValue(text); err != nil || math.Float64bits(got) != math.Float64bits(v) {
			t.Errorf("%v is %s, which is read as %v, %v", v, text, got, err)
		}
	}
}

func TestNoCellBeginsAFormula(t *testing.T) {
	for text, cell := range map[string]string{
		"plain": "plain", "": "", "a=b": "a=b", "'quoted'": "'quoted'", "'": "'",
		"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(1)": "'@SUM(1)", "\tx": "\"'\tx\"", "a ": `"a "`,
		";=1+1;": `";'=1+1;"`, "a\t@b\n-c": "\"a\t'@b\n'-c\"", `;"=1`: `";'""=1"`, ";'=1": `";''=1"`, "a;b": `"a;b"`,
		"'=1": "''=1", "''=1": "'''=1",
		"a,b": `"a,b"`, `say "hi"`: `"say ""hi"""`, "=1,2": `"'=1,2"`, "\r": "\"'\r\"", "a\nb": "\"a\nb\"",
	} {
		if got := string(AppendCell(nil, text)); got != cell {
			t.Errorf("%q is %q, want %q", text, got, cell)
		}
	}
	if got := ParseCell("'tis"); got != "'tis" {
		t.Errorf("somebody else's cell becomes %q", got)
	}
}

func FuzzCell(f *testing.F) {
	for _, text := range []string{"", "=1", "''=1", `a"b,c`, "\r\n", "'", ";=1+1;", "a\t\"=1", "\t\t'=", "a\n@b"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) || strings.Contains(text, "\r\n") { // encoding/csv removes that CR
			return
		}
		cell := string(AppendCell(nil, text))
		read, err := csv.NewReader(strings.NewReader("x," + cell)).Read()
		if err != nil || len(read) != 2 {
			t.Fatalf("%q is %q, which is read as %q, %v", text, cell, read, err)
		}
		if first := strings.TrimPrefix(cell, `"`); first != "" && strings.Contains(startsFormula, first[:1]) {
			t.Errorf("%q is %q, which begins a formula", text, cell)
		}
		for _, part := range strings.FieldsFunc("x,"+cell, func(r rune) bool { return strings.ContainsRune(startsCell, r) }) {
			if strings.IndexAny(strings.TrimLeft(part, `"`), signs) == 0 {
				t.Errorf("%q is %q, which has a formula between semicolons or tabs", text, cell)
			}
		}
		if got := ParseCell(read[1]); got != text {
			t.Errorf("%q is %q, which is read as %q", text, cell, got)
		}
	})
}

func TestDeltasHaveLinesOfTheirOwn(t *testing.T) {
	delta := deltamark.Mark(15, 1)
	run := Run{Series: labels.FromStrings("a", "b"), Times: []int64{10, 20, 30, 40, 50}, Values: []float64{1, 2, 3, 4, 5}, Starts: []int64{5, delta, 0, delta}}
	lines := JSONLines{Starts: true, UnmarkedUntil: 11}
	const want = `{"metric":{"a":"b"},"values":[1],"timestamps":[10],"start_timestamps":[5],"deltas":true}
{"metric":{"a":"b"},"values":[2,3,4,5],"timestamps":[20,30,40,50],"start_timestamps":[15,0,15,0],"deltas":true,"temporality":"delta"}
`
	if got := string(lines.Append(nil, &run)); got != want {
		t.Errorf("got %s", got)
	}
}

func TestOnlyTheLinesOfPinnedStartsSayThatTheyCount(t *testing.T) {
	run := Run{Series: labels.FromStrings("a", "b"), Times: []int64{10, 20}, Values: []float64{1, 2}, Starts: []int64{deltamark.Pin(5, 10), 5}}
	const want = `{"metric":{"a":"b"},"values":[1],"timestamps":[10],"start_timestamps":[5],"deltas":true}
{"metric":{"a":"b"},"values":[2],"timestamps":[20]}
`
	if got := string(new(JSONLines).Append(nil, &run)); got != want {
		t.Errorf("got %s", got)
	}
}
