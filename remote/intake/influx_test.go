package intake_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/remote/intake"
)

func TestInfluxLines(t *testing.T) {
	for name, tc := range map[string]struct {
		target, body string
		want         []string
		says         string // of a 400
	}{
		"a sample for each field": {"/write", "cpu,host=a,cpu=0 idle=9.5,user=3i,nice=2u,on=true,off=F 1700000000000000000\n", []string{
			`cpu_idle{cpu="0",host="a"} 9.5@1700000000000`, `cpu_user{cpu="0",host="a"} 3@1700000000000`, `cpu_nice{cpu="0",host="a"} 2@1700000000000`,
			`cpu_on{cpu="0",host="a"} 1@1700000000000`, `cpu_off{cpu="0",host="a"} 0@1700000000000`,
		}, ""},
		"the time of arrival":           {"/write", "m v=1\nm v=2 \n", []string{`m_v{} 1`, `m_v{} 2`}, ""},
		"the database as label":         {"/write?db=telegraf&rp=", "m v=1\nm,db=own v=2", []string{`m_v{db="telegraf"} 1`, `m_v{db="own",influx_db="telegraf"} 2`}, ""},
		"texts that are no numbers":     {"/write", `m a="F",b="true",c="2026_12",d="3i",e="0x1p2",f="-1.5e3"`, []string{`m_f{} -1500`}, ""},
		"the bucket as label":           {"/api/v2/write?org=o&bucket=b", "m v=1", []string{`m_v{db="b"} 1`}, ""},
		"a tag like a dump's label":     {"/write", "# CONTEXT-DATABASE:a\nm,influx_rp=x v=1", nil, `line 2: tag \"influx_rp\" has the name of a label`},
		"extra labels":                  {"/write?extra_label=host=x", "m,host=a,A=1 v=1", []string{`m_v{A="1",host="x"} 1`}, ""},
		"times in seconds":              {"/write?precision=s", "m v=1 1700000000", []string{`m_v{} 1@1700000000000`}, ""},
		"times in minutes":              {"/write?precision=m", "m v=1 28333333", []string{`m_v{} 1@1699999980000`}, ""},
		"times in µs":                   {"/write?precision=u", "m v=1 1700000000123456", []string{`m_v{} 1@1700000000123`}, ""},
		"times by their magnitude":      {"/write", "m v=1 1700000000\nm v=2 1700000000001\nm v=3 1700000000002000\n", []string{`m_v{} 1@1700000000000`, `m_v{} 2@1700000000001`, `m_v{} 3@1700000000002`}, ""},
		"escaped characters":            {"/write", `my\ disk\,x,pa\=th=C:\dir\,\ a\\b,t="q" us\ ed=1`, []string{`my disk,x_us ed{pa=th="C:\\dir, a\\\\b",t="\"q\""} 1`}, ""},
		"texts are no samples":          {"/write", "m s=\"a, b=1 \\\" \",v=1,n=\"2.5\"\nm s=\"x\"", []string{`m_v{} 1`, `m_n{} 2.5`}, ""},
		"texts with line ends":          {"/write", "m s=\"a\nb v=7\n\",v=1 1700000000\nm v=2", []string{`m_v{} 1@1700000000000`, `m_v{} 2`}, ""},
		"comments and empty lines":      {"/write", "# m v=1 \"\n\n \r\nm v=2\r\n", []string{`m_v{} 2`}, ""},
		"no measurement":                {"/write", ",a=b v=1", []string{`v{a="b"} 1`}, ""},
		"empty tags":                    {"/write", "m,a=,b=c v=1", []string{`m_v{b="c"} 1`}, ""},
		"a quote that stays open":       {"/write", "m v=1\nm s=\"a\nm v=2\nm v=3", []string{`m_v{} 1`, `m_v{} 2`, `m_v{} 3`}, `line 2: the quote of field \"s\" is not closed`},
		"a quote that others follow":    {"/write", "m s=\"a\nm s=\"b\",v=2\nm v=3", []string{`m_v{} 2`, `m_v{} 3`}, `line 1: field \"s\" is followed by \"b`},
		"a text that looks like points": {"/write", "m s=\"a\nm v=1\n\",w=abc\nm v=3", []string{`m_v{} 3`}, `line 1: field \"w\" is \"abc\"`},
		"a very long text":              {"/write", "m v=1\nm s=\"a\n" + strings.Repeat("m v=2\n", 200_000) + "\"\n", []string{`m_v{} 1`}, `line 2: no quote closes a text within 1 MiB; everything before line 2 is stored`},
		"a tag that ends with \\":       {"/write", `m,drive=E:\\,host=a v=1` + "\n" + `m,drive=E:\,host=a v=1` + "\n" + `m,drive=E:\ v=1 w=2`, nil, `so a value cannot end with one; an \"=\" in a value is \\= (the first of 3 errors)`},
		"equal signs in a tag":          {"/write", `m,q=a=b,r=a\,b\=c v=1`, []string{`m_v{q="a=b",r="a,b=c"} 1`}, ""},
		"a bare space in a tag":         {"/write", "m,room=Living room v=1", nil, `line 1: the key of field \"room v\" has a space or a comma`},
		"a decimal comma":               {"/write", "m v=1,5,w=2", nil, `line 1: the key of field \"5,w\" has a space or a comma`},
		"no field":                      {"/write", "m\nm v=2", []string{`m_v{} 2`}, "line 1: there are no fields"},
		"a field without a value":       {"/write", "m v", nil, `line 1: field \"v\" is not key=value`},
		"a tag without a value":         {"/write", "m,a v=1", nil, `line 1: tag \"a\" is not key=value`},
		"a text without quotes":         {"/write", "m v=1,w=abc", nil, `line 1: field \"w\" is \"abc\", must be a number`},
		"a number that is no value":     {"/write", "m v=NaN", nil, `line 1: field \"v\" is \"NaN\"`},
		"a time that is none":           {"/write", "m v=1 now", nil, `line 1: timestamp \"now\" is not a whole number`},
		"a time out of range":           {"/write?precision=h", "m v=1 1700000000000000000", nil, `out of range in units of 1h`},
		"an unknown precision":          {"/write?precision=d", "m v=1", nil, `precision is \"d\", must be one of ns`},
	} {
		t.Run(name, func(t *testing.T) {
			e := new(endpoint)
			status, text := post(t, intake.Influx(configFor(t, e)), tc.target, strings.NewReader(tc.body))
			if want := http.StatusNoContent; tc.says == "" && (status != want || text != "") {
				t.Errorf("%d %s, want %d", status, text, want)
			}
			if tc.says != "" && (status != http.StatusBadRequest || !strings.Contains(text, tc.says)) {
				t.Errorf("%d %s, want %s", status, text, tc.says)
			}
			if !slices.Equal(e.samples, tc.want) {
				t.Errorf("stored are %q, want %q", e.samples, tc.want)
			}
		})
	}
}

func TestTheDatabasesOfADumpStayApart(t *testing.T) {
	const dump = "# INFLUXDB EXPORT: 1677-09-21T00:12:43Z - 2262-04-11T23:47:16Z\n" +
		"# DDL\nCREATE DATABASE water WITH NAME autogen\nCREATE RETENTION POLICY \"a year\" ON water DURATION 52w REPLICATION 1\n# DML\n" +
		"# CONTEXT-DATABASE:water\n# CONTEXT-RETENTION-POLICY:autogen\n# writing tsm data\nm v=1\nm,db=own v=2\n" +
		"# CONTEXT-DATABASE:water\r\n# CONTEXT-RETENTION-POLICY:a year\r\nm v=3\n" +
		"# CONTEXT-DATABASE: oil:2\n# CONTEXT-RETENTION-POLICY: autogen\nm v=4\nm,db=own v=5\nCREATE v=6\n"
	apart := []string{
		`m_v{db="water"} 1`, `m_v{db="own",influx_db="water"} 2`, `m_v{db="water",influx_rp="a year"} 3`,
		`m_v{db="oil:2"} 4`, `m_v{db="own",influx_db="oil:2"} 5`, `CREATE_v{db="oil:2"} 6`,
	}
	for name, tc := range map[string]struct {
		target, agent, body string
		want                []string
	}{
		"a dump":                   {"/write", "curl", dump, apart},
		"whatever the request has": {"/write?db=all&rp=x", "curl", dump, apart},
		"a part of influx -import": {"/write?db=water&rp=year", "influxDB importer/1.8.10", "m v=1\nm,db=own v=2", []string{
			`m_v{db="water",influx_rp="year"} 1`, `m_v{db="own",influx_db="water",influx_rp="year"} 2`,
		}},
		"a live sender": {"/write?db=water&rp=year", "Telegraf", "m v=1\nm,db=own v=2", []string{
			`m_v{db="water",influx_rp="year"} 1`, `m_v{db="own",influx_db="water",influx_rp="year"} 2`,
		}},
		"the default policy": {"/write?db=water&rp=autogen", "Telegraf", "m v=1\nm,influx_rp=x v=2", []string{`m_v{db="water"} 1`, `m_v{db="water",influx_rp="x"} 2`}},
		"a bucket":           {"/write?bucket=water/year", "Telegraf", "m v=1\nm,db=own v=2", []string{`m_v{db="water/year"} 1`, `m_v{db="own",influx_db="water/year"} 2`}},
		"series of Prometheus": {"/write", "curl", "up,__name__=up,job=a value=1,max=2\nhourly,__name__=up,job=a value=3", []string{
			`up{job="a"} 1`, `up_max{job="a"} 2`, `hourly_value{influx_name="up",job="a"} 3`,
		}},
	} {
		e := new(endpoint)
		status, text := post(t, intake.Influx(configFor(t, e)), tc.target, strings.NewReader(tc.body), "User-Agent", tc.agent)
		if status != http.StatusNoContent || !slices.Equal(e.samples, tc.want) {
			t.Errorf("%s: %d %s, stored are %q, want %q", name, status, text, e.samples, tc.want)
		}
	}
}

func TestLiveWritesKeepTheirLabelsUntilAllNodesAreUpgraded(t *testing.T) {
	e := new(endpoint)
	config := configFor(t, e)
	config.LabelsLiveInflux = func() bool { return false }
	status, text := post(t, intake.Influx(config), "/write?db=water&rp=year", strings.NewReader("m v=1\nm,db=own,influx_rp=x v=2"))
	if want := []string{`m_v{db="water"} 1`, `m_v{db="own",influx_rp="x"} 2`}; status != http.StatusNoContent || !slices.Equal(e.samples, want) {
		t.Errorf("%d %s, stored are %q, want %q", status, text, e.samples, want)
	}
}

// Telegraf's output for InfluxDB 1 drops points after any 4xx with a JSON body. So only what
// must not be sent again has one.
func TestTelegrafKeepsWhatItShouldSendAgain(t *testing.T) {
	for name, tc := range map[string]struct {
		kind   quorate.ErrorKind
		status int
		v1, v2 string
	}{
		"bad lines":    {quorate.Invalid, 400, `{"error":"line 1: no; no sample is stored"}`, `{"code":"invalid","message":"line 1: no; no sample is stored"}`},
		"over a rate":  {quorate.Limited, 429, "import: no", `{"code":"limited","message":"no"}`},
		"no leader":    {quorate.Unavailable, 503, "import: no", `{"code":"unavailable","message":"no"}`},
		"wrong sender": {quorate.Forbidden, 403, "import: no", `{"code":"forbidden","message":"no"}`},
	} {
		for format, want := range map[string]string{"v1": tc.v1, "v2": tc.v2} {
			e := &endpoint{failures: map[int]error{1: failure(tc.kind, "no", 0)}}
			h := map[string]func(intake.Config) http.Handler{"v1": intake.Influx, "v2": intake.InfluxV2}[format](configFor(t, e))
			if status, text := post(t, h, "/", strings.NewReader("m v=1")); status != tc.status || text != want {
				t.Errorf("%s, %s: %d %s; want %d %s", name, format, status, text, tc.status, want)
			}
		}
	}
}

// FuzzInflux writes a point as Telegraf does and reads it back.
func FuzzInflux(f *testing.F) {
	f.Add("cpu", "host", "a b", "usage,idle", "text \" \n", 1.5)
	f.Add("a=b", "C:\\", "\\\\x", "k", "\\", -1e300)
	f.Add("#", "a\"b", "=\"", "=\"", "=\"", 0.0)
	f.Fuzz(func(t *testing.T, measurement, key, value, field, text string, number float64) {
		for _, s := range []string{measurement, key, value, field, text} {
			// Telegraf writes control characters in another way, and drops a backslash at the end.
			if !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\n' }) || strings.HasSuffix(s, `\`) {
				return
			}
		}
		if number != number || number-number != 0 || measurement == "" || measurement[0] == '#' || key == "" || value == "" || field == "" || key == "db" || key == "__name__" ||
			strings.Contains(measurement+key+value+field, "\n") {
			return
		}
		escape := strings.NewReplacer(",", `\,`, "=", `\=`, " ", `\ `)
		name := strings.NewReplacer(",", `\,`, " ", `\ `)
		quote := strings.NewReplacer(`"`, `\"`, `\`, `\\`)
		line := fmt.Sprintf("%s,%s=%s a=\"%s\",%s=%v 1700000000000000000\nm v=1\n", name.Replace(measurement), escape.Replace(key), escape.Replace(value), quote.Replace(text), escape.Replace(field), number)
		e := new(endpoint)
		if status, answer := post(t, intake.Influx(configFor(t, e)), "/", strings.NewReader(line)); status != http.StatusNoContent {
			t.Fatalf("%q: %d %s", line, status, answer)
		}
		want := fmt.Sprintf("%s_%s{%s=%q} %v@1700000000000", measurement, field, key, value, number)
		if n := len(e.samples); n < 2 || e.samples[n-2] != want || e.samples[n-1] != "m_v{} 1" {
			t.Errorf("%q is stored as %q, want %q", line, e.samples, want)
		}
	})
}
