package intake_test

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/transfer/intake"
	"github.com/quorate/quorate/internal/transfer/sampletext"
)

func TestCSVFiles(t *testing.T) {
	const stocks = "2:metric:ask,3:metric:bid,1:label:ticker,4:label:market"
	const room = "1:time:rfc3339,2:label:room,3:metric:celsius"
	const exported = "__name__,room,__value__,__timestamp__:unix_ms"
	checkCSV(t, map[string]csvCase{
		"values of two metrics":   {stocks, "GOOG,1.23,4.56,NYSE\nMSFT,,1.67,NASDAQ,more", []string{`ask{market="NYSE",ticker="GOOG"} 1.23`, `bid{market="NYSE",ticker="GOOG"} 4.56`, `bid{market="NASDAQ",ticker="MSFT"} 1.67`}, ""},
		"the names of columns":    {room, "time,room,celsius\r\n2026-01-01T00:00:01Z,2.01,21.5\r\n\r\n2026-01-01 02:00:02+02:00,\"\", 22 \r\n", []string{`celsius{room="2.01"} 21.5@1767225601000`, `celsius{} 22@1767225602000`}, ""},
		"titles before them":      {room, "My rooms\n\"of\nJanuary\",,\ntime,room,celsius\n2026-01-01T00:00:00Z,x,1\n", []string{`celsius{room="x"} 1`}, ""},
		"only their names":        {exported, "__name__,room,__value__,__timestamp__:unix_ms\n", nil, ""},
		"empty rows":              {room, "2026-01-01T00:00:00Z,a,1\n,,\n  \n", []string{`celsius{room="a"} 1`}, ""},
		"an export":               {exported, "__name__,room,__value__,__timestamp__:unix_ms\nup,'=1,null,5\nup,\"a\"\"b,\r\nc\",-Inf,6\n", []string{`up{room="=1"} NaN@5`, `up{room="a\"b,\r\nc"} -Inf@6`}, ""},
		"its columns by number":   {"1:label:__name__,3:metric:,4:time:unix_ms", "up,x,1,5\n", []string{`up{} 1@5`}, ""},
		"semicolons":              {room, "Rooms\ntime;room;celsius\n2026-01-01T00:00:00Z;a,b;1.5\n", []string{`celsius{room="a,b"} 1.5`}, ""},
		"tabs":                    {room, "2026-01-01T00:00:00Z\ta\t1.5", []string{`celsius{room="a"} 1.5`}, ""},
		"a named separator":       {"1:metric:a,2:metric:b", "sep=|\n1|2", []string{`a{} 1`, `b{} 2`}, ""},
		"times in seconds":        {"1:time:unix_s,2:metric:a", "1700000000,1\n1700000000.25,2", []string{`a{} 1@1700000000000`, `a{} 2@1700000000250`}, ""},
		"times in nanoseconds":    {"1:time:unix_ns,2:metric:a", "1700000000123456789,1", []string{`a{} 1@1700000000123`}, ""},
		"times of one's own":      {"1:time:custom:02.01.2006 15:04,2:metric:a", "31.12.2025 23:59,1", []string{`a{} 1@1767225540000`}, ""},
		"errors between rows":     {room, "2026-01-01T00:00:00Z,a,1\nyesterday,a,1\n2026-01-01T00:00:00Z,a\n2026-01-01T00:00:00Z,\"a\" b,1\n2026-01-01T00:00:00Z,c,3", []string{`celsius{room="a"} 1`, `celsius{room="c"} 3`}, `line 2: column 1: "yesterday" is no time like 2026-01-31T15:04:05Z (the first of 3 errors); everything else is stored`},
		"a quote that is open":    {room, "2026-01-01T00:00:00Z,a,1\n2026-01-01T00:00:00Z,\"b,2\n2026-01-01T00:00:00Z,c,3\n", []string{`celsius{room="a"} 1`, `celsius{room="c"} 3`}, `line 2: column 2: the quote is not closed; everything else is stored`},
		"a quote opens too early": {room, "2026-01-01T00:00:00Z,\"b,2\n2026-01-01T00:00:00Z,\"c\",3\n2026-01-01T00:00:00Z,d,4\n", []string{`celsius{room="c"} 3`, `celsius{room="d"} 4`}, `line 1: column 2: there is text after the closing quote; everything else is stored`},
		"no time":                 {room, ",a,1", nil, "line 1: the time is missing"},
		"no name":                 {exported, ",a,1,5", nil, "line 1: the name of the metric is missing"},
		"nothing but text":        {room, "a,b,c\nd,e,f\ng,h,i\n", nil, `line 1: column 1: "a" is no time like 2026-01-31T15:04:05Z; no row fits the format`},
		"no format":               {"", "1", nil, "the parameter format is missing"},
		"an unknown kind":         {"1:value:x", "1", nil, `format: "1:value:x": must be NUMBER:label:NAME`},
		"no values":               {"1:label:x", "1", nil, "format: no column has values"},
		"a column twice":          {"1:metric:x,1:label:y", "1", nil, `format: "1:label:y": column 1 is given twice`},
		"an unknown time format":  {"1:metric:x,2:time:unix", "1", nil, `the time format "unix" is not one of unix_s`},
		"two columns with times":  {"1:metric:x,2:time:unix_s,3:time:unix_s", "1", nil, "there is another column with times"},
		"too many columns":        {"1000000000:metric:x", "1", nil, "must be from 1 to 10000"},
	})
}

const shops = "1:label:shop,2:metric:loaves"

func TestBadRowsAtTheStartAreNoTitles(t *testing.T) {
	west := []string{`loaves{shop="West"} 980`}
	checkCSV(t, map[string]csvCase{
		"after the header":          {shops, "shop,loaves\nNorth,\"1,250\"\nWest,980", west, `line 2: column 2: "1,250" may have a thousands separator or a decimal comma`},
		"a word after the header":   {shops, "Laden,Brote\nNorth,closed\nWest,980", west, `line 2: column 2: "closed" is no number`},
		"without a header":          {shops, "North,n/a\nEast,#DIV/0!\nSouth,ca. 12\nWest,980", west, `line 1: column 2: "n/a" is no number like 21.5 (the first of 3 errors)`},
		"an error of a spreadsheet": {shops, "East,#DIV/0!\nWest,980", west, `line 1: column 2: "#DIV/0!" is no number`},
		"with a unit":               {shops, "East,12kg\nWest,980", west, `line 1: column 2: "12kg" is no number`},
		"too short":                 {shops, "shop,loaves\nNorth 12\nWest,980", west, `line 2: "North 12" is one cell, and the format has 2 columns`},
		"too short, at the end":     {shops, "shop,loaves\nNorth 12", nil, `line 2: "North 12" is one cell`},
		"the only row":              {"1:time:unix_s,2:label:shop,3:metric:a", "1700000000|North|12", nil, `line 1: "1700000000|North|12" is one cell`},
		"the only row, with a word": {shops, "North,closed", nil, `line 1: column 2: "closed" is no number like 21.5; no row fits the format`},
		"titles with numbers":       {shops, "Sales 2026\nMade by,Bob\n\nshop,loaves\nWest,980", west, ""},
		"a title with a comma":      {shops, "Sales, January\nLaden;Brote\nWest;980", west, ""},
		"a name with a digit":       {shops, "site,PM2.5\nWest,980", west, ""},
		"a row of units":            {"1:time:unix_s,2:metric:a", "time,weight\ns,kg\n1700000000,1", []string{`a{} 1@1700000000000`}, ""},
		"columns in another order":  {"1:label:shop,2:metric:loaves,3:metric:rolls", "shop,Rolls,Loaves\nWest,1,2", nil, `line 1: the header has "rolls" in column 2, but the format has it in column 3; nothing is stored`},
		"two kinds of line ends":    {shops, "Sales\nshop,loaves\rWest,980\r", nil, "line 2: a carriage return stands within the row"},
	})
}

func TestARowOfDataIsNotLostAsAHeader(t *testing.T) {
	const row = "shop;x,980" // between semicolons, it has a name of the format and a word for the value
	stored := []string{`loaves{shop="shop;x"} 980`}
	checkCSV(t, map[string]csvCase{
		"after the header":     {shops, "shop,loaves\n" + row, stored, ""},
		"with a tab":           {shops, "shop,loaves\nshop\tx,980", []string{`loaves{shop="shop\tx"} 980`}, ""},
		"alone":                {shops, row, nil, "line 1: the row may be a header or data; add a first line sep=; if it is a header, or sep=, if it is data"},
		"after other names":    {shops, "Laden,Brote\n" + row, nil, "line 2: the row may be a header"},
		"before more rows":     {shops, row + "\nWest,1", nil, "line 1: the row may be a header"},
		"without a value":      {shops, "shop,loaves\nshop;x,\nWest,1", []string{`loaves{shop="West"} 1`}, ""},
		"with a bad value":     {shops, "shop,loaves\nshop;x,n/a", nil, `line 2: column 2: "n/a" is no number`},
		"with that first line": {shops, "sep=,\n" + row, stored, ""},
		"only a header":        {shops, "shop;loaves (in 1,000)", nil, ""},
		"with a named comma":   {shops + "&decimal=comma", "shop;PM2,5", nil, ""},
		"a title with a name":  {shops, "Shop, first floor\nshop;PM2,5\nWest;11,5", []string{`loaves{shop="West"} 11.5`}, ""},
		"the only name, title": {"1:time:unix_s,2:metric:pm25", "Station Nord, pm25\nZeit;pm25;PM2,5\n1700000000;7;8", []string{"pm25{} 7@1700000000000"}, ""},
		"before no values":     {shops, "shop;PM2,5\nWest;", nil, ""},
		"before other ones":    {shops, row + "\nWest,", nil, "line 1: the row may be a header"},
		"a number in quotes":   {shops + "&decimal=comma", `shop;x,"11,5"`, nil, "line 1: the row may be a header"},
		"a header after all":   {shops, "shop;PM2,5\nWest;980", []string{`loaves{shop="West"} 980`}, ""},
	})
}

func TestAHeaderWithADecimalCommaIsNotStoredAsData(t *testing.T) {
	const header = "Raum;PM2,5\n" // between commas, it has a label and a value
	const withComma, withPoint = shops + "&decimal=comma", shops + "&decimal=point"
	west := []string{`loaves{shop="West"} 11.5`}
	first := `loaves{shop="Raum;PM2"} 5`
	checkCSV(t, map[string]csvCase{
		"before a whole number":  {shops, header + "Ost;7\nWest;11,5", append([]string{`loaves{shop="Ost"} 7`}, west...), ""},
		"before an empty value":  {shops, header + "Ost;\nWest;11,5", west, ""},
		"before a bad row":       {shops, header + "Ost;n/a\nWest;11,5", west, `line 2: column 2: "n/a" is no number`},
		"before no good row":     {shops, header + "Ost;n/a", nil, "line 1: the row may be a header or data"},
		"with a named comma":     {withComma, header + "West;11,5", west, ""},
		"with tabs":              {withComma, "Raum\tPM2,5\r\n\r\nWest\t11,5\r\n", west, ""},
		"after a title":          {withComma, "Luft, Januar\n" + header + "West;11,5", west, ""},
		"with a time":            {"1:time:unix_s,2:metric:a", "Zeit;PM2,5\n1700000000;11,5", []string{"a{} 11.5@1700000000000"}, ""},
		"like a bad row":         {withComma, "Raum;PM 2,5\nWest;11,5", west, `line 1: column 2: "PM 2,5" is no number`},
		"all rows fit both":      {shops, header + "West;11,5", nil, "line 1: the cells may be separated by ';' or by ','; add the parameter decimal=comma"},
		"a gap in the next row":  {withComma, "Raum;PM10;PM2,5\nOst;;3,5\nWest;11,5;2", west, ""},
		"a gap, and no decimal":  {shops, "Raum;PM10;PM2,5\nOst;;-3,5", nil, "line 1: the cells may be separated by ';' or by ','"},
		"data with a gap":        {shops, "a;b;x1,5\na;;x2,6", []string{`loaves{shop="a;b;x1"} 5`, `loaves{shop="a;;x2"} 6`}, ""},
		"a bad value as a gap":   {withComma, "Raum;PM10;PM2,5\nOst;n/a;3,5\nWest;11,5;2", west, `line 2: column 2: "n/a" is no number`},
		"data like a bad value":  {shops, "eu;1a;3,5\neu;1b;4,6", []string{`loaves{shop="eu;1a;3"} 5`, `loaves{shop="eu;1b;4"} 6`}, ""},
		"with a named point":     {withPoint, header + "West;11,5", []string{first, `loaves{shop="West;11"} 5`}, ""},
		"data, alone":            {shops, header, []string{first}, ""},
		"data before a row":      {withComma, header + "\nWest,1", []string{first, `loaves{shop="West"} 1`}, ""},
		"data before its like":   {shops, header + "Raum;PM1,6\nend", []string{first, `loaves{shop="Raum;PM1"} 6`}, `line 3: "end" is one cell`},
		"data before two lines":  {shops, header + "\"a\nb\",1", []string{first, `loaves{shop="a\nb"} 1`}, ""},
		"data before no value":   {shops, header + "West;1,", []string{first}, ""},
		"data with quotes":       {withComma, "a;b,\"0,5\"\nc;1,7", []string{`loaves{shop="a;b"} 0.5`, `loaves{shop="c;1"} 7`}, ""},
		"data with a point":      {shops, "a;b1,0.5\nc;1,7", []string{`loaves{shop="a;b1"} 0.5`, `loaves{shop="c;1"} 7`}, ""},
		"a label with a comma":   {shops, header + "Ost, oben;7\nWest;11,5", append([]string{`loaves{shop="Ost, oben"} 7`}, west...), ""},
		"before a stray line":    {withComma, header + "Erdgeschoss\nWest;11,5", west, ""},
		"data before a comment":  {shops, header + "# paused; swapped\nWest,1", []string{first, `loaves{shop="West"} 1`}, `line 2: "# paused; swapped" is one cell`},
		"data with more columns": {shops, "web1,5,http;https\nweb2,7,80;443", []string{`loaves{shop="web1"} 5`, `loaves{shop="web2"} 7`}, ""},
		"data before a bad row":  {withComma, header + "West,n/a", []string{first}, `line 2: column 2: "n/a" is no number`},
		"data after the names":   {shops, "shop,Brote\n" + header + "West;11,5", []string{first, `loaves{shop="West;11"} 5`}, ""},
		"data before a long row": {shops, header + strings.Repeat("x", 2<<20) + "\nWest,1", []string{first, `loaves{shop="West"} 1`}, "line 2: the line is over the limit"},
	})
}

func TestARowThatWaitsForTheNextKeepsItsTextAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(endpoint)
		config := configFor(t, e)
		config.Now = time.Now
		in, out := io.Pipe()
		began := time.Now()
		go func() {
			fmt.Fprint(out, "a;x1,5\n")
			<-time.NewTimer(time.Minute).C
			fmt.Fprint(out, "b;y2,6\n")
			out.Close()
		}()
		status, text := post(t, intake.CSV(config), "/?format="+shops, in)
		want := []string{
			fmt.Sprintf(`loaves{shop="a;x1"} 5@%d`, began.UnixMilli()),
			fmt.Sprintf(`loaves{shop="b;y2"} 6@%d`, began.Add(time.Minute).UnixMilli()),
		}
		if status != http.StatusNoContent || !slices.Equal(e.samples, want) {
			t.Errorf("%d %s, stored %q, want %q", status, text, e.samples, want)
		}
	})
}

func TestARowThatWaitsForTheNextIsStoredIfTheBodyBreaks(t *testing.T) {
	e := new(endpoint)
	cut := io.MultiReader(strings.NewReader("a;x1,5\nb;1"), iotest.ErrReader(io.ErrUnexpectedEOF))
	status, text := post(t, intake.CSV(configFor(t, e)), "/?format="+shops, cut)
	if status != http.StatusBadRequest || !strings.Contains(text, "everything before line 2 is stored") {
		t.Errorf("%d %s", status, text)
	}
	if want := []string{`loaves{shop="a;x1"} 5`}; !slices.Equal(e.samples, want) {
		t.Errorf("stored are %q, want %q", e.samples, want)
	}
}

func TestNumbersAreReadRightOrRejected(t *testing.T) {
	const north = `loaves{shop="North"} `
	checkCSV(t, map[string]csvCase{
		"decimal commas":          {shops, "shop;loaves\nNorth;11,5\nNorth;1,250", []string{north + "11.5", north + "1.25"}, ""},
		"between tabs":            {shops, "Laden\tBrote\nNorth\t-11,5", []string{north + "-11.5"}, ""},
		"in quotes":               {shops, `North,"0,125"`, []string{north + "0.125"}, ""},
		"with a time":             {"1:time:unix_s,2:metric:a", "1700000000;11,5", []string{"a{} 11.5@1700000000000"}, ""},
		"a comma in the header":   {shops, "shop;loaves, sold\nNorth;11,5", []string{north + "11.5"}, ""},
		"an unknown separator":    {shops, "North;11,5", nil, `line 1: the cells may be separated by ';' or by ','; add the parameter decimal=comma`},
		"a named comma":           {shops + "&decimal=comma", "North;1,250", []string{north + "1.25"}, ""},
		"a named point":           {shops + "&decimal=point", "North;1,250", []string{`loaves{shop="North;1"} 250`}, ""},
		"a semicolon in a label":  {shops, "shop,loaves\nNorth;1,250", []string{`loaves{shop="North;1"} 250`}, ""},
		"a bad first row":         {shops, "shop;loaves\nNorth;ca. 11,5", nil, `line 2: column 2: "ca. 11,5" is no number`},
		"thousands or a point":    {shops, "North;1.250", nil, `"1.250" may have a thousands separator or a decimal point; if it means 1250, remove the separator, and if it means 1.25, add the parameter decimal=point`},
		"a point between commas":  {shops, "North,1.250", []string{north + "1.25"}, ""},
		"a point after a comma":   {shops, "shop\tloaves\nNorth\t1,5\nNorth\t1.250", []string{north + "1.5"}, `line 3: column 2: "1.250" has a point, but the file's numbers have a decimal comma`},
		"a comma after a point":   {shops, "shop\tloaves\nNorth\t1.250\nNorth\t1,5", []string{north + "1.25"}, `line 3: column 2: "1,5" has a comma, but the file's numbers have a decimal point`},
		"both marks":              {shops, "shop;loaves\nNorth;1.234,5\nNorth;1\u00a0234", nil, `"1.234,5" is no number like 1234.5; write it without thousands separators (the first of 2 errors)`},
		"a comma without quotes":  {shops, "shop,loaves,\nNorth,11,5,\nNorth,2,,,", []string{north + "2"}, "line 2: the row has 4 cells, and the header has 3"},
		"that without a header":   {shops, "North,2\nNorth,1,250.5", []string{north + "2"}, "line 2: the row has 3 cells, and the first row has 2"},
		"that in the only column": {"1:metric:a", "weight\n11,5", nil, "line 2: the row has 2 cells, and the header has 1"},
		"that in the first row":   {shops, "North,1,250.5\nNorth,2\nNorth,3", []string{north + "1", north + "2", north + "3"}, "line 1: the row has 3 cells, and line 2 has 2; if a number in it has a comma, only the digits"},
		"and a short row":         {shops, "North,1,250\nend", []string{north + "1"}, `line 2: "end" is one cell`},
		"an ignored column":       {shops, "North,1,250\nNorth,2,\nNorth,3,4", []string{north + "1", north + "2", north + "3"}, ""},
		"that with a named comma": {"1:metric:a&decimal=comma", "21,5", nil, "line 1: the row has 2 cells, and the format has 1 columns"},
		"a typographic minus":     {shops, "North,−3", nil, `"\u22123" is no number`},
		"an unknown mark":         {shops + "&decimal=dot", "North,1", nil, `decimal is "dot", must be point or comma`},
		"spaces around cells":     {shops, " North\u00a0, 1\n\t\" North \"\t,2", []string{north + "1", `loaves{shop=" North "} 2`}, ""},
		"spaces around a name":    {"__value__,__name__", "1, up ", []string{"up{} 1"}, ""},
	})
}

func TestTimesAreReadRightOrRejected(t *testing.T) {
	const named = "1:time:custom:2006-01-02 15:04 MST,2:metric:a"
	checkCSV(t, map[string]csvCase{
		"UTC by name":          {named, "2026-01-01 00:01 UTC,1\n2026-01-01 00:02 GMT,2", []string{"a{} 1@1767225660000", "a{} 2@1767225720000"}, ""},
		"other names":          {named, "2026-01-01 01:00 CET,1\n2026-01-01 02:00 GMT+2,1", nil, `line 1: column 1: "2026-01-01 01:00 CET" has the time zone CET`},
		"a name and an offset": {"1:time:custom:2006-01-02 15:04 -0700 MST,2:metric:a", "2026-01-01 01:01 +0100 CET,1", []string{"a{} 1@1767225660000"}, ""},
		"no zone":              {"1:time:rfc3339,2:metric:a", "2026-01-01 00:00:00,1", nil, `"2026-01-01 00:00:00" has no time zone`},
		"another layout":       {"1:time:custom:02.01.2006,2:metric:a", "1/31/2026,1", nil, `"1/31/2026" is no time in the layout "02.01.2006", in which 2026-01-31T15:04:05Z is "31.01.2026"`},
		"a layout of Java":     {"1:time:custom:dd.MM.yyyy,2:metric:a", "31.01.2026,1", nil, "write dd.MM.yyyy as 02.01.2006"},
		"seconds for ms":       {"1:time:unix_ms,2:metric:a", "1767225600,1", nil, "must be in milliseconds; it seems to be in a larger unit"},
		"ms for ns":            {"1:time:unix_ns,2:metric:a", "1767225600000,1", nil, "must be in nanoseconds"},
		"rounded":              {"1:time:unix_ms,2:metric:a", "1.76723E+12,1", nil, "a spreadsheet has rounded it"},
	})
}

func TestLabelsAreReadInTheCharsetThatTheSenderNames(t *testing.T) {
	for _, c := range []struct{ charset, cell, want string }{
		{"windows-1252", "K\xfcche", "Küche"},
		{"ISO-8859-1", "Küche", "Küche"},
		{"windows-1251", "\xe4\xee\xec", "дом"},
		{"gbk", "\xd2\xbb\xc2\xa5", "一楼"}, // which is valid UTF-8, too
		{"gbk", "\xff", ""},
		{"utf-8", "K\xfcche", ""},
		{"klingon", "K\xfcche", ""},
	} {
		e := new(endpoint)
		status, text := post(t, intake.CSV(configFor(t, e)), "/?format="+shops, strings.NewReader(c.cell+";2"), "Content-Type", "text/csv; charset="+c.charset)
		read := status == http.StatusNoContent && slices.Equal(e.samples, []string{`loaves{shop="` + c.want + `"} 2`})
		rejected := strings.Contains(text, "save the file as CSV UTF-8") && len(e.samples) == 0
		if c.want != "" && !read || c.want == "" && !rejected {
			t.Errorf("%q in %s: %d %s, stored %q", c.cell, c.charset, status, text, e.samples)
		}
	}
}

// csvCase is a file with its format, which other parameters may follow.
type csvCase struct {
	format, body string
	want         []string
	says         string // of a 400
}

func checkCSV(t *testing.T, cases map[string]csvCase) {
	t.Helper()
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			e := new(endpoint)
			format, others, _ := strings.Cut(tc.format, "&")
			status, text := post(t, intake.CSV(configFor(t, e)), "/?format="+url.QueryEscape(format)+"&"+others, strings.NewReader(tc.body))
			if tc.says == "" && (status != http.StatusNoContent || text != "") || tc.says != "" && (status != http.StatusBadRequest || !strings.Contains(text, tc.says)) {
				t.Errorf("%d %s, want %q", status, text, tc.says)
			}
			if !slices.Equal(e.samples, tc.want) {
				t.Errorf("stored are %q, want %q", e.samples, tc.want)
			}
		})
	}
}

// likeSeconds reports whether a time in ms is rejected as one in seconds.
func likeSeconds(at int64) bool { return 1e9 <= at && at < 1<<31 }

// FuzzCSV checks that any sample comes back from the row that an export writes.
func FuzzCSV(f *testing.F) {
	f.Add("m", "value", 0.1, int64(1700000000000))
	f.Add("=m", "'=a\"b,\r\n;\n\r", 1e300, int64(-1))
	f.Add("0", ";A;A;", 4.761904761904762e+298, int64(180))
	f.Add("m", " \"", math.Copysign(0, -1), int64(0))
	f.Fuzz(func(t *testing.T, metric, value string, v float64, at int64) {
		if !utf8.ValidString(metric) || !utf8.ValidString(value) || metric == "" || value == "" || likeSeconds(at) {
			return
		}
		row := sampletext.AppendCell([]byte("__name__,a,__value__,__timestamp__\n"), metric)
		row = sampletext.AppendCell(append(row, ','), value)
		row = sampletext.AppendCSVValue(append(row, ','), v)
		row = fmt.Appendf(row, ",%d\n", at)
		e := new(endpoint)
		target := "/?format=__name__,a,__value__,__timestamp__"
		if status, text := post(t, intake.CSV(configFor(t, e)), target, strings.NewReader(string(row))); status != http.StatusNoContent {
			t.Fatalf("%s: %d %s", row, status, text)
		}
		if want := fmt.Sprintf("%s{a=%q} %v@%d", metric, value, v, at); len(e.samples) != 1 || e.samples[0] != want {
			t.Errorf("%q is stored as %q, want %q", row, e.samples, want)
		}
	})
}
