package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
)

// The default limits of requests, as docs/limits.md has them.
const (
	maxHeaderBytes  = 1 << 20
	maxFormBytes    = 10 << 20
	maxRegexpBytes  = 1 << 20
	maxWireBytes    = 32 << 20
	maxDecodedBytes = 64 << 20
	maxLineBytes    = 1 << 20
	maxRuleBytes    = 4 << 20
	// margin is what an input leaves of a limit, for its other parts.
	margin = 16 << 10
)

func contentType(name string, encoding ...string) http.Header {
	return http.Header{"Content-Type": {name}, "Content-Encoding": encoding}
}

func asForm() http.Header   { return contentType("application/x-www-form-urlencoded") }
func asSnappy() http.Header { return contentType("application/x-protobuf", "snappy") }

// formOf returns a body with names and values.
func formOf(pairs ...string) func() []byte {
	return sync.OnceValue(func() []byte { return []byte(params(pairs...).Encode()) })
}

// textOf returns a body with a part n times between a start and an end.
func textOf(start, part string, n int, end string) func() []byte {
	return func() []byte { return slices.Concat([]byte(start), bytes.Repeat([]byte(part), n), []byte(end)) }
}

// numbered joins n texts, which have their number in place of the format's verb.
func numbered(format string, n int, separator string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(texts, separator)
}

func snappyOf(body func() []byte) func() []byte {
	return sync.OnceValue(func() []byte { return snappy.Encode(nil, body()) })
}

func gzipOf(body func() []byte) func() []byte {
	return sync.OnceValue(func() []byte {
		var packed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid, and a buffer takes all
		_, _ = w.Write(body())
		_ = w.Close()
		return packed.Bytes()
	})
}

// The bodies are encoded by hand, since the structs of some would take gigabytes.

func pbBytes(field int, parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{byte(field<<3 | 2)}, uint64(len(content))), content...)
}

func pbText(field int, text string) []byte { return pbBytes(field, []byte(text)) }

func pbNumber(field int, n int64) []byte {
	return binary.AppendUvarint([]byte{byte(field << 3)}, uint64(n))
}

func pbFixed(field int, bits uint64) []byte {
	return binary.LittleEndian.AppendUint64([]byte{byte(field<<3 | 1)}, bits)
}

// pbRepeated joins n messages.
func pbRepeated(n int, message func(i int) []byte) (all []byte) {
	for i := range n {
		all = append(all, message(i)...)
	}
	return all
}

// pbFilling repeats a message as often as it fits into a size.
func pbFilling(size int, message []byte) []byte {
	return bytes.Repeat(message, (size-margin)/len(message))
}

func pbLabel(name, value string) []byte { return pbBytes(1, pbText(1, name), pbText(2, value)) }

// pbSamples returns n samples of remote write that end before a time.
func pbSamples(n int, end time.Time, step time.Duration, value func() float64) []byte {
	return pbRepeated(n, func(i int) []byte {
		return pbBytes(2, pbFixed(1, math.Float64bits(value())), pbNumber(2, end.Add(-time.Duration(n-i)*step).UnixMilli()))
	})
}

func one() float64 { return 1 }

// pbSeries returns n series of a metric, which all have the same further fields.
func pbSeries(metric string, n int, fields []byte) []byte {
	return pbRepeated(n, func(i int) []byte {
		return pbBytes(1, pbLabel("__name__", metric), pbLabel("pod", fmt.Sprint("pod-", i)), fields)
	})
}

// pbRead returns a request of remote read that asks n times for the series whose label matches a regular expression.
func pbRead(now time.Time, n int, streamed bool, label, pattern string) func() []byte {
	const matchesRegexp = 2
	query := pbBytes(1, pbNumber(1, now.Add(-time.Hour).UnixMilli()), pbNumber(2, now.UnixMilli()),
		pbBytes(3, pbNumber(1, matchesRegexp), pbText(2, label), pbText(3, pattern)))
	return snappyOf(func() []byte {
		if streamed {
			return append(bytes.Repeat(query, n), pbNumber(2, 1)...)
		}
		return bytes.Repeat(query, n)
	})
}

// pbGauge returns a request of OTLP with the data points of one gauge.
func pbGauge(points []byte) []byte {
	return pbBytes(1, pbBytes(2, pbBytes(2, pbText(1, "gauge"), pbBytes(5, points))))
}

// pbPoints returns data points of 1,000 series, which take about a size together. Each has a padded attribute.
func pbPoints(now time.Time, size, padding int) []byte {
	pad := strings.Repeat("x", padding)
	point := func(i int) []byte {
		attribute := pbBytes(7, pbText(1, "pod"), pbBytes(2, pbText(1, fmt.Sprintf("%03d%s", i%1000, pad))))
		return pbBytes(1, pbFixed(3, uint64(now.Add(time.Duration(i/1000)*time.Millisecond).UnixNano())), pbFixed(4, 0), attribute)
	}
	return pbRepeated((size-margin)/len(point(0)), point)
}

// ruleGroups returns a rule file whose groups all have the same rules. They are hardly ever evaluated.
func ruleGroups(groups int, rules string) func() []byte {
	return func() []byte {
		return []byte("groups:\n" + numbered("- name: g%d\n  interval: 1d\n  rules:\n"+strings.ReplaceAll(rules, "%", "%%"), groups, ""))
	}
}

// usualRules are 500 alerting rules of 250 bytes each.
func usualRules() string {
	return numbered(`  - alert: Errors%03d
    expr: sum by (job) (rate(errors_total{code=~"5.."}[5m])) / sum by (job) (rate(requests_total[5m])) > 0.1
    for: 5m
    labels: {severity: page}
    annotations: {summary: '{{ $labels.job }} fails many requests'}
`, 500, "")
}

// hostileSeries are the writes that give the hostile tenant's reads large answers.
func hostileSeries(now time.Time) []input {
	random := rand.New(rand.NewPCG(1, 1))
	exemplars := pbRepeated(1000, func(i int) []byte {
		return pbBytes(3, pbLabel("trace_id", fmt.Sprintf("%064d", i)), pbNumber(3, now.UnixMilli()-int64(1000-i)))
	})
	var writes []input
	for name, body := range map[string]func() []byte{
		"a million samples": func() []byte { return pbSeries("m", 10_000, pbSamples(100, now, time.Second, random.Float64)) },
		"exemplars": func() []byte {
			return pbSeries("traced", 100, append(pbSamples(1, now, time.Second, one), exemplars...))
		},
		"long labels": func() []byte {
			return pbRepeated(2000, func(i int) []byte {
				long := fmt.Sprintf("%04d%s", i, strings.Repeat("x", 4000))
				return pbBytes(1, pbLabel("__name__", "long"), pbLabel("url", long), pbSamples(1, now, time.Second, one))
			})
		},
		"addresses": func() []byte {
			return pbRepeated(5000, func(i int) []byte {
				address := fmt.Sprintf("https://shop.example.org/api/v2/customers/%d/orders", i)
				return pbBytes(1, pbLabel("__name__", "requests"), pbLabel("address", address), pbSamples(1, now, time.Second, one))
			})
		},
		"metadata": func() []byte { return pbMetadata(2000, 4000) },
	} {
		writes = append(writes, input{name: name, path: "/api/v1/write", header: asSnappy(), body: snappyOf(body)})
	}
	return writes
}

func pbMetadata(names, helpBytes int) []byte {
	help := pbText(4, strings.Repeat("h", helpBytes))
	return pbRepeated(names, func(i int) []byte {
		return pbBytes(3, pbNumber(1, 1), pbText(2, fmt.Sprintf("job_%d_runs_total", i)), help)
	})
}

// expandingRegexp has 11 KB, and expands to 900 KB.
func expandingRegexp() string { return strings.Repeat("(a{30}){30}", 1000) }

func expandingSelector() string { return `{a=~"` + expandingRegexp() + `"}` }

// longestSelector has a list of pods, as Grafana sends it for "All".
func longestSelector(size int) string {
	return `m{pod=~"` + numbered("pod-%07d", (size-margin)/len("pod-1234567|"), "|") + `"}`
}

func labelPolicy(selector string) http.Header {
	return http.Header{"X-Prom-Label-Policy": {hostileTenant + ":" + url.PathEscape(selector)}}
}

func randomBytes(n int) []byte {
	all := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(all) // which never fails
	return all
}
