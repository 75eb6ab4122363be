package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/testing/testsize"
)

// entry has the inputs of a route, beyond those that every route gets (see inputsOfAll).
type entry struct {
	path string
	// aliases have the same handler.
	aliases []string
	inputs  []input
}

// area is a part of the routes, with the writes that their inputs need.
type area struct {
	name    string
	stored  []input
	entries []entry
}

// The statuses that inputs want.
var (
	succeeds   = []int{http.StatusOK, http.StatusAccepted, http.StatusNoContent}
	isInvalid  = []int{http.StatusBadRequest}
	isTooLarge = []int{http.StatusRequestEntityTooLarge}
	// mayNotFit is for an input within all limits whose work may need more memory than a small node has.
	mayNotFit = append([]int{http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity}, succeeds...)
)

// hostileAreas has an entry for each path of testdata/routes.txt.
func hostileAreas(now time.Time) []area {
	return append(tenantAreas(now), area{"others", hostileSeries(now), slices.Concat(operatorEntries(), plainEntries())})
}

// tenantAreas have the routes by which a tenant writes, reads and deletes its own data.
func tenantAreas(now time.Time) []area {
	return []area{
		{"queries", hostileSeries(now), queryEntries(now)},
		{"lists", hostileSeries(now), slices.Concat(listEntries(now), deletionEntries())},
		{"writes", nil, slices.Concat(remoteWriteEntries(now), otlpEntries(now), importEntries(now))},
		{"rules", hostileSeries(now), ruleEntries()},
	}
}

// inputsOfAll are for every route, whether it reads them or not. The method is empty if the route has none of its own.
func inputsOfAll(method string) []input {
	reading := method
	if method == "" {
		reading = http.MethodGet
	}
	const brief = "seconds=1&" // for profiles
	inputs := []input{
		{name: "the longest URL", method: reading, query: brief + "pad=" + strings.Repeat("x", maxHeaderBytes-margin), manner: readsTheStart},
		input{name: "no parameters", method: reading, query: brief}.in(neverReads),
	}
	if method == http.MethodGet && !testsize.Long() {
		return inputs
	}
	multipart := contentType("multipart/form-data; boundary=b")
	return append(inputs,
		input{name: "the largest form", method: method, query: brief, header: asForm(), body: largestForm, manner: readsTheStart},
		input{name: "too large a form", method: method, query: brief, header: multipart, body: tooLargeForm, manner: readsTheStart})
}

var (
	largestForm  = sync.OnceValue(textOf("pad=+", "x", maxFormBytes-margin, ""))
	tooLargeForm = sync.OnceValue(textOf("--b\r\nContent-Disposition: form-data; name=\"pad\"\r\n\r\n", "x", 4*maxFormBytes, "\r\n--b--\r\n"))
)

// textInputs are for a route that takes a selector in a parameter. rest are its other parameters.
func textInputs(parameter string, rest ...string) []input {
	form := func(name string, want []int, pairs ...string) input {
		return input{name: name, header: asForm(), body: formOf(append(pairs, rest...)...), want: want}
	}
	return []input{
		form("the longest selector", succeeds, parameter, longestSelector(maxRegexpBytes)),
		form("too long a regular expression", isInvalid, parameter, expandingSelector()),
		form("too many parts", isInvalid, parameter, "{"+strings.Repeat(`a="",`, 100_000)+"}"),
		form("too long a filter", isInvalid, parameter, "m", "extra_filters[]", expandingSelector()),
		{name: "too long a policy", method: http.MethodGet, query: params(append(rest, parameter, "m")...).Encode(), header: labelPolicy(expandingSelector()), want: isInvalid},
	}
}

// largeAnswer returns a request for a large answer, from clients that read it and from clients that do not.
func largeAnswer(name string, want []int, pairs ...string) []input {
	in := input{name: name, method: http.MethodGet, query: params(pairs...).Encode(), want: want}
	return []input{in, in.in(neverReads)}
}

func queryEntries(now time.Time) []entry {
	at, start := fmt.Sprint(now.Unix()), fmt.Sprint(now.Unix()-100)
	query := func(name string, want []int, expression string) input {
		return input{name: name, header: asForm(), body: formOf("query", expression, "time", at), want: want}
	}
	read := func(name string, want []int, body func() []byte) input {
		return input{name: name, header: asSnappy(), body: body, want: want}
	}
	doubled := "m"
	for range 30 {
		doubled = `label_join(` + doubled + `, "pod", "", "pod", "pod")`
	}
	longestSum := strings.Repeat("("+strings.Repeat("1+", 500)+"1)+", 45) + "1"
	printed := append(textInputs("query"),
		query("the deepest sum", succeeds, strings.Repeat("1+", 600)+"1"),
		query("a long string at depth", mayNotFit, strings.Repeat("(", 20)+`"`+strings.Repeat("x", 1<<20)+`"`+strings.Repeat(")", 20)),
		query("too long and deep", isInvalid, longestSum))
	samples, chunks := read("a million samples", mayNotFit, pbRead(now, 1, false, "__name__", "m")), read("chunks", succeeds, pbRead(now, 2, true, "__name__", "m"))
	return []entry{
		{path: "/api/v1/query", inputs: slices.Concat(
			textInputs("query", "time", at),
			largeAnswer("a million samples", mayNotFit, "query", "m[1h]", "time", at),
			largeAnswer("a sort of several tenants", mayNotFit, "query", `sort({__name__=~".+"})`, "time", at)[:1],
			[]input{
				query("hosts whose dots are not escaped", mayNotFit, `m{pod=~"`+numbered("%d-pod.example", 20_000, "|")+`"}`),
				query("labels that double 30 times", []int{http.StatusUnprocessableEntity}, doubled),
				query("a long label for each series", mayNotFit, `count(label_replace(m, "a", "`+strings.Repeat("$1", 6000)+`", "pod", "(.*)"))`),
				query("too long a regular expression of a function", isInvalid, `label_replace(m, "a", "b", "c", "`+expandingRegexp()+`")`),
				query("the most parts", succeeds, longestSum),
				query("too deep", isInvalid, strings.Repeat("(", 2000)+"1"+strings.Repeat(")", 2000)),
				query("too many steps of a subquery", isInvalid, "max_over_time(m[1y:1s])"),
				input{name: "the largest form", header: asForm(), body: largestForm}.in(neverFinishes),
			})},
		{path: "/api/v1/query_range", inputs: slices.Concat(
			textInputs("query", "start", at, "end", at, "step", "1"),
			largeAnswer("a million points", mayNotFit, "query", "m", "start", start, "end", at, "step", "1"),
			largeAnswer("the most steps", mayNotFit, "query", "m", "start", start, "end", at, "step", "0.01")[:1],
			[]input{{name: "too many steps", query: "query=m&start=0&step=1&end=" + at, want: isInvalid}})},
		{path: "/api/v1/query_exemplars", inputs: slices.Concat(textInputs("query"), largeAnswer("all exemplars", mayNotFit, "query", "traced"))},
		{path: "/api/v1/format_query", inputs: printed},
		{path: "/api/v1/parse_query", inputs: printed},
		{path: "/api/v1/read", inputs: []input{
			samples, samples.in(neverReads), chunks, chunks.in(neverReads),
			read("45 million samples", mayNotFit, pbRead(now, 45, false, "__name__", "m")),
			read("the longest matcher", succeeds, pbRead(now, 1, true, "pod", numbered("pod-%07d", 85_000, "|"))),
			read("too long a regular expression", isInvalid, pbRead(now, 1, true, "pod", expandingRegexp())),
			read("too long a request", isTooLarge, pbRead(now, 100_000, true, "pod", "a")),
		}},
	}
}

func listEntries(now time.Time) []entry {
	const all = `{__name__=~".+"}`
	list := func(path string, rest ...string) entry {
		return entry{path: path, inputs: slices.Concat(textInputs("match[]", rest...), largeAnswer("all series", mayNotFit, append(rest, "match[]", all)...))}
	}
	pattern := input{name: "too long a pattern", query: "match_pattern=" + url.QueryEscape(expandingRegexp()), want: isInvalid}
	stream := func(name string, want []int, pairs ...string) input {
		return input{name: name, method: http.MethodGet, query: params(pairs...).Encode(), manner: readsTheStart, want: want}
	}
	federation := list("/federate")
	federation.aliases = []string{"/prometheus/federate", "/api/prom/federate"}
	return []entry{
		list("/api/v1/series"),
		list("/api/v1/labels"),
		list("/api/v1/label/{name}/values"),
		list("/api/v1/search/metric_names"),
		list("/api/v1/search/label_names"),
		list("/api/v1/search/label_values", "label", "url", "limit", "10000"),
		list("/api/v1/export", "end", fmt.Sprint(now.Unix())),
		list("/api/v1/export/csv", "format", "pod,url,__value__,__timestamp__"),
		list("/api/v1/status/tsdb", "limit", "10000"),
		federation,
		{path: "/api/v1/metadata", inputs: largeAnswer("all metadata", succeeds)},
		{path: "/api/v1/status/metrics", inputs: largeAnswer("all metrics", succeeds)},
		{path: "/api/v1/status/metric", inputs: largeAnswer("a metric with long labels", succeeds, "metric", "long")},
		{path: "/api/v1/status/metric_names_stats", inputs: []input{pattern}},
		{path: "/api/v1/whoami", inputs: []input{stream("too long a filter", isInvalid, "extra_filters[]", expandingSelector())}},
		{path: "/api/v1/follow", inputs: []input{
			stream("the longest selector", succeeds, "match[]", longestSelector(128<<10)),
			stream("too long a regular expression", isInvalid, "match[]", expandingSelector()),
			stream("all samples", succeeds, "position", "start").in(neverReads),
		}},
	}
}

// mixedInputs are sent together, and never read. Most need just under the 8 MiB from which a request waits for memory.
func mixedInputs(now time.Time) []input {
	const long = `long{url=~"0[0-4].*"}`
	at := fmt.Sprint(now.Unix())
	get := func(path string, pairs ...string) input {
		return input{method: http.MethodGet, path: path, query: params(pairs...).Encode()}
	}
	inputs := []input{
		get("/api/v1/query", "query", `m{pod=~"pod-1.*"}[1h]`, "time", at),
		get("/api/v1/query_range", "query", "m", "start", fmt.Sprint(now.Unix()-100), "end", at, "step", "1"),
		get("/api/v1/label/url/values", "match[]", long),
		get("/api/v1/query_exemplars", "query", `traced{pod=~"pod-1.*"}`),
		get("/federate", "match[]", long),
		get("/api/v1/export", "match[]", "m", "end", at),
		{path: "/api/v1/query", header: asForm(), body: formOf("query", longestSelector(200<<10), "time", at)},
		{path: "/api/v1/read", header: asSnappy(), body: pbRead(now, 1, false, "pod", "pod-[1-4].*")},
		{path: "/api/v1/write", header: asSnappy(), body: snappyOf(func() []byte { return pbSeries("many", 1000, pbSamples(300, now, time.Millisecond, one)) })},
	}
	for i := range inputs {
		inputs[i].manner, inputs[i].want = neverReads, succeeds
	}
	return inputs
}

func deletionEntries() []entry {
	deletion := func(name string, want []int, selectors ...string) input {
		return input{name: name, header: asForm(), body: func() []byte { return []byte(url.Values{"match[]": selectors}.Encode()) }, want: want}
	}
	return []entry{
		{path: "/api/v1/admin/tsdb/delete_series", inputs: []input{
			deletion("a regular expression that is slow to match", succeeds, `requests{address=~"`+numbered(".*/customers/%d7/ord.rs.*", 10, "|")+`"}`),
			deletion("the longest selector", succeeds, longestSelector(64<<10)),
			deletion("many selectors", succeeds, strings.Fields(numbered(`m{pod="pod-%d"}`, 50, " "))...),
			deletion("too long a selector", isInvalid, longestSelector(128<<10)),
			deletion("too long a regular expression", isInvalid, expandingSelector()),
		}},
		{path: "/api/v1/admin/tsdb/clean_tombstones", inputs: []input{{name: "all deletions", want: succeeds}}},
	}
}

func remoteWriteEntries(now time.Time) []entry {
	write := func(name string, want []int, body func() []byte) input {
		return input{name: name, header: asSnappy(), body: snappyOf(body), want: want}
	}
	version2 := func(in input) input {
		in.header = contentType(protobuf2, "snappy")
		return in
	}
	sample := pbSamples(1, now, time.Second, one)
	largest := write("the most samples", succeeds, func() []byte { return pbSeries("many", 1000, pbSamples(3700, now, time.Millisecond, one)) })
	// The server skips a field that it does not know.
	longest := input{name: "the longest body", header: asSnappy(), want: succeeds, body: sync.OnceValue(func() []byte {
		return snappyOf(func() []byte { return pbBytes(15, randomBytes(maxWireBytes-margin)) })()
	})}
	return []entry{{
		path:    "/api/v1/write",
		aliases: []string{"/api/v1/push", "/api/v1/receive", "/api/prom/push", "/api/v1/write/api/v1/write"},
		inputs: []input{
			largest, longest, longest.in(neverFinishes),
			write("metadata of 200,000 names", succeeds, func() []byte { return append(pbSeries("one", 1, sample), pbMetadata(200_000, 200)...) }),
			write("millions of empty labels", isInvalid, func() []byte { return pbBytes(1, pbFilling(maxDecodedBytes, pbBytes(1)), sample) }),
			write("millions of empty samples", isTooLarge, func() []byte { return pbSeries("empty", 1, pbFilling(maxDecodedBytes, pbBytes(2))) }),
			write("millions of empty exemplars", isTooLarge, func() []byte { return pbSeries("empty", 1, pbFilling(maxDecodedBytes, pbBytes(3))) }),
			write("millions of empty histograms", isTooLarge, func() []byte { return pbSeries("empty", 1, pbFilling(maxDecodedBytes, pbBytes(4))) }),
			write("millions of empty series", succeeds, func() []byte { return pbFilling(maxDecodedBytes, pbBytes(1)) }),
			write("millions of empty metadata", succeeds, func() []byte { return pbFilling(maxDecodedBytes, pbBytes(3)) }),
			write("a histogram of millions of buckets", isInvalid, func() []byte {
				return pbSeries("wide", 1, pbBytes(4, pbBytes(12, make([]byte, maxDecodedBytes-margin)), pbNumber(15, now.UnixMilli())))
			}),
			version2(write("millions of empty symbols", isTooLarge, func() []byte { return pbFilling(maxDecodedBytes, pbBytes(4)) })),
			version2(write("millions of references", isInvalid, func() []byte {
				return append(pbBytes(4), pbBytes(5, pbBytes(1, make([]byte, maxDecodedBytes-margin)), sample)...)
			})),
			write("too much when it is decompressed", isTooLarge, textOf("", "x", maxDecodedBytes+1, "")),
			{name: "too long a body", header: asSnappy(), body: textOf("", "x", maxWireBytes+1, ""), want: isTooLarge},
		},
	}}
}

func otlpEntries(now time.Time) []entry {
	packed := func(name, media string, want []int, body func() []byte) input {
		return input{name: name, header: contentType("application/"+media, "gzip"), body: gzipOf(body), want: want}
	}
	longest := input{name: "the longest body", header: contentType("application/x-protobuf"), want: succeeds,
		body: sync.OnceValue(func() []byte { return pbGauge(pbPoints(now, maxWireBytes, 1000)) })}
	const start, end = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"json","gauge":{"dataPoints":[`, `{}]}}]}]}]}`
	point := fmt.Sprintf(`{"timeUnixNano":"%d","asDouble":1,"attributes":[{"key":"pod","value":{"stringValue":"a"}}]},`, now.UnixNano())
	return []entry{{
		path:    "/v1/metrics",
		aliases: []string{"/otlp/v1/metrics", "/opentelemetry/v1/metrics", "/api/v1/otlp/v1/metrics"},
		inputs: []input{
			longest, longest.in(neverFinishes),
			packed("the most points", "x-protobuf", mayNotFit, func() []byte { return pbGauge(pbPoints(now, maxDecodedBytes, 32)) }),
			packed("40 MB of points", "x-protobuf", succeeds, func() []byte { return pbGauge(pbPoints(now, 40e6, 100)) }),
			packed("two million empty points", "x-protobuf", isInvalid, func() []byte { return pbGauge(bytes.Repeat(pbBytes(1), 2_000_000)) }),
			packed("too many points", "x-protobuf", isTooLarge, func() []byte { return pbGauge(pbFilling(maxDecodedBytes, pbBytes(1))) }),
			packed("too much when it is decompressed", "x-protobuf", isTooLarge, textOf("", "x", maxDecodedBytes+1, "")),
			packed("40 MB of JSON", "json", mayNotFit, textOf(start, point, 40e6/len(point), end)),
			packed("two million empty points in JSON", "json", isInvalid, textOf(start, "{},", 2_000_000, end)),
			packed("too many points in JSON", "json", isTooLarge, textOf(start, "{},", 3_000_000, end)),
			packed("the longest string in JSON", "json", succeeds, textOf(`{"resourceMetrics":[{"schemaUrl":"`, "x", maxDecodedBytes-margin, `"}]}`)),
			packed("too deep in JSON", "json", isInvalid, textOf("", "[", 1<<20, "")),
		},
	}}
}

func importEntries(now time.Time) []entry {
	// lines has the inputs of a format, whose lines consist of a start, any number of parts, and an end.
	// Lines whose parts are labels are invalid.
	lines := func(want []int, query, start, part, end string) []input {
		longest := textOf(start, part, (maxLineBytes-margin)/len(part), end+"\n")
		many := input{name: "the longest lines", query: query, want: want, body: func() []byte { return bytes.Repeat(longest(), 2) }}
		return []input{
			many, many.in(neverFinishes),
			{name: "too long a line", query: query, header: contentType("text/plain", "gzip"), body: gzipOf(textOf(start, "x", 20<<20, end+"\n")), want: isInvalid},
		}
	}
	series := func(name string, want []int, samples int) input {
		return input{name: name, header: contentType("application/json", "gzip"), want: want, body: gzipOf(func() []byte {
			values := textOf(`{"metric":{"__name__":"whole"},"values":[`, "1,", samples-1, "1],")
			times := textOf(`"timestamps":[`, "1,", samples-1, "1]}\n") // they are too old, which saves the time to store them
			return append(values(), times()...)
		})}
	}
	text := lines(isInvalid, "", "text{", `a="b",`, "} 1")
	pushed := slices.Clone(text)
	for i := range pushed {
		pushed[i].path = "/api/v1/import/prometheus/metrics/job/j"
	}
	return []entry{
		{path: "/write", inputs: lines(succeeds, "", "influx ", "a=1,", "b=1")},
		{path: "/api/v2/write", inputs: lines(isInvalid, "", "influx", ",a=b", " v=1")},
		{path: "/api/v1/import/prometheus", inputs: text},
		{path: "/api/v1/import/prometheus/metrics/", inputs: pushed},
		{path: "/api/v1/import/csv", inputs: lines(succeeds, "format=1:metric:csv", "1", ",", "")},
		{path: "/api/v1/import", inputs: append(lines(isInvalid, "", `{"metric":{"__name__":"json"`, `,"a":"b"`, fmt.Sprintf(`},"values":[1],"timestamps":[%d]}`, now.UnixMilli())),
			series("the longest series", isTooLarge, 1<<24),
			series("too long a series", isTooLarge, 1<<24+1))},
		{path: "/query", inputs: []input{
			{name: "the longest statement", header: asForm(), body: formOf("q", "CREATE DATABASE "+strings.Repeat("x", 60<<10)), want: succeeds},
			{name: "too long a statement", header: asForm(), body: largestForm, want: isInvalid},
		}},
	}
}

func ruleEntries() []entry {
	group := func(name string, want []int, rule string) input {
		return input{name: name, path: "/config/v1/rules/small", body: textOf("name: g\ninterval: 1s\nquery_offset: 0s\nrules:\n", rule, 1, ""), want: want}
	}
	alert := func(name, expression, template string) input {
		in := group(name, succeeds, fmt.Sprintf("- {alert: A, expr: '%s', annotations: {text: '%s'}}", expression, template))
		in.lasts = 2 * time.Second // until the next input replaces the group
		return in
	}
	file := func(name string, want []int, body func() []byte) input {
		return input{name: name, path: "/config/v1/rules/other", body: body, want: want}
	}
	largest := input{name: "4 MiB of rules", body: ruleGroups(32, usualRules()), want: mayNotFit}
	half := input{name: "2 MiB of rules", body: ruleGroups(16, usualRules()), want: succeeds}
	costly := input{name: "rules that take a gigabyte", body: ruleGroups(250, `  - {record: r, expr: 'm{a=~"`+strings.Repeat("(a{30}){30}", 6)+`"}'}`+"\n"), want: succeeds}
	listing := func(path string) entry { return entry{path: path, inputs: largeAnswer("all rules", succeeds)} }
	config := listing("/config/v1/rules")
	config.aliases = []string{"/config/v1/rules/", "/config/v1/rules/{$}"}
	return []entry{
		{path: "/config/v1/rules/{namespace}", inputs: slices.Concat([]input{
			file("a flat list of 4 MB", isInvalid, textOf("groups: [", "0,", 2_000_000, "0]")),
			file("the longest flat list", isTooLarge, textOf("groups: [", "0,", 499_000, "0]")),
			file("240,000 empty rules", isTooLarge, textOf("name: g\nrules:\n", "- {}\n", 240_000, "")),
			file("120,000 empty rules", isTooLarge, textOf("name: g\nrules:\n", "- {}\n", 120_000, "")),
			file("120,000 empty groups", slices.Concat(isInvalid, isTooLarge), textOf("groups:\n", "- {}\n", 120_000, "")), // they fit only while the node is nearly empty
			file("aliases of aliases", isInvalid, textOf("a: &a [", "0,", 1000, "0]\nb: &b ["+strings.Repeat("*a,", 1000)+"0]\nc: ["+strings.Repeat("*b,", 1000)+"0]")),
			file("too long a body", isTooLarge, textOf("#", "x", maxRuleBytes, "")),
			file("too short an interval", isInvalid, textOf("name: g\ninterval: 10ms\nrules: [{record: r, expr: m}]", "", 0, "")),
			group("too long a regular expression", isInvalid, "- {record: r, expr: '"+expandingSelector()+"'}"),
			alert("a template that prints 10 GB", "vector(1)", `{{ range 100000 }}{{ printf "%100000s" "" }}{{ end }}`),
			alert("a template that never ends", "vector(1)", `{{ range 1000000000 }}{{ range 1000000000 }}{{ end }}{{ end }}`),
			alert("large alerts for all series", "m", `{{ printf "%100000s" "" }}`),
			alert("alerts for all series", "m", "text"),
			costly, half, largest, largest.in(neverFinishes),
		}, largeAnswer("all rules", succeeds)[1:])},
		config,
		listing("/config/v1/rules/{namespace}/{group}"),
		listing("/api/v1/rules"),
		listing("/api/v1/alerts"),
	}
}

func operatorEntries() []entry {
	limit := func(name string, want []int, value string) input {
		return input{name: name, header: asForm(), body: formOf("tenant", hostileTenant, "limit", value), want: want}
	}
	// Nothing is ever sent to the URL, since the position is invalid.
	forwarder := func(name string, want []int, rest string) input {
		return input{name: name, query: "tenant=hostile&name=f&from=nowhere", body: textOf("url: http://127.0.0.1:1/\n", rest, 1, ""), want: want}
	}
	selector := func(pairs ...string) []input {
		return []input{{name: "too long a regular expression", header: asForm(), body: formOf(append(pairs, expandingSelector())...), want: isInvalid}}
	}
	return []entry{
		{path: "/", inputs: []input{{ // the server rejects it before it looks for a route
			name: "too long a URL", query: strings.Repeat("x", maxHeaderBytes+margin), want: []int{http.StatusRequestHeaderFieldsTooLarge},
		}}},
		{path: "/api/v1/admin/tenants/limits", inputs: []input{
			limit("the longest regular expression", succeeds, `blocked_queries=[{regex: true, pattern: "`+strings.Repeat("(a{30}){30}", 4)+`"}]`),
			limit("too long a regular expression", isInvalid, `metric_relabel_configs=[{action: drop, regex: "`+expandingRegexp()+`"}]`),
			limit("a flat list of 4 MB", isInvalid, "drop_labels=["+strings.Repeat("a,", 2_000_000)+"a]"),
		}},
		{path: "/api/v1/admin/forwarders/set", inputs: []input{
			forwarder("the longest flat list", isInvalid, "write_relabel_configs: ["+strings.Repeat("{},", 20_000)+"]"),
			forwarder("too long a regular expression", isInvalid, `write_relabel_configs: [{action: drop, regex: "`+expandingRegexp()+`"}]`),
			forwarder("a flat list of 4 MB", isTooLarge, "a: ["+strings.Repeat("0,", 2_000_000)+"]"),
		}},
		{path: "/api/v1/admin/tokens/create-confined", inputs: selector("name", "t", "scopes", "read", "tenant", hostileTenant, "selector")},
		{path: "/api/v1/admin/retention", inputs: selector("tenant", hostileTenant, "retention", "1d", "selector")},
	}
}

// plainEntries are the routes that take only names, numbers and times, and whose answers no tenant can make large.
// A path without a leading slash is below /api/v1.
func plainEntries() (entries []entry) {
	for path := range strings.FieldsSeq(`
		/{$} /ui /ui/ /graph /prometheus/graph /api/prom/graph /metrics /-/reload /api/v1 /api/v1/
		/opentelemetry.proto.collector.metrics.v1.MetricsService/Export
		/debug/pprof /debug/pprof/ /debug/pprof/cmdline /debug/pprof/profile /debug/pprof/symbol /debug/pprof/trace
		limits alertmanagers features openapi.yaml notifications notifications/live scrape_pools scrape_pools/config
		targets targets/metadata targets/relabel_steps status/active_queries status/active_queries/{id} status/buildinfo
		status/config status/flags status/runtimeinfo status/self_metrics status/tsdb/blocks status/walreplay
		admin/ admin/tsdb/ admin/tsdb/snapshot admin/queries admin/queries/ admin/cluster/queries admin/cluster/queries/cancel
		admin/problems admin/events admin/meta admin/meta/dump admin/notes admin/moves admin/vitals admin/flush admin/format admin/pairs
		admin/nodes admin/nodes/drain admin/nodes/undrain admin/nodes/remove admin/nodes/ok-to-stop
		admin/describe/node admin/describe/tenant admin/describe/policy admin/describe/bucket admin/describe/set admin/describe/metric
		admin/tenants admin/tenants/top admin/tenants/ledger admin/tenants/retention admin/tenants/create admin/tenants/delete
		admin/tenants/recover admin/tenants/clean-tombstones admin/tenants/rename admin/tenants/unalias admin/tenants/move
		admin/retention/preview admin/retention/end-grace admin/retention/confirm admin/leftovers admin/leftovers/keep admin/leftovers/remove
		admin/tokens admin/tokens/create admin/tokens/revoke admin/forwarders admin/forwarders/remove
		admin/policies admin/policies/alter admin/policies/create admin/policies/reopen admin/buckets admin/cut admin/seal
		admin/sets admin/cluster/sets admin/sets/checksum admin/sets/repair admin/sets/transfer admin/sets/members
		admin/recover admin/replicas admin/salvage/discard admin/checksums admin/metrics admin/metrics/savings
		admin/controllers admin/controllers/plan admin/controllers/pause admin/controllers/resume
		admin/archive admin/archive/check admin/archive/forks admin/archive/take-back admin/archive/give-up admin/archive/reset
		admin/backups admin/backups/create admin/backups/remove admin/restore/finish
	`) {
		if !strings.HasPrefix(path, "/") {
			path = "/api/v1/" + path
		}
		entries = append(entries, entry{path: path})
	}
	return entries
}

// at returns the input for a route's path, whose wildcards name what the tenant has much of.
func (in input) at(path string) input {
	if in.path == "" {
		in.path = strings.NewReplacer("{$}", "", "{name}", "url", "{id}", "1", "{namespace}", "large", "{group}", "g0").Replace(path)
	}
	if in.method == http.MethodDelete {
		in.path += "-missing" // other inputs need the rules
	}
	return in
}
