package otlp

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/prometheus/otlptranslator"
)

// settingsOf returns one of all combinations of settings.
func settingsOf(n uint8) Settings {
	s := Settings{
		TranslationStrategy: []otlptranslator.TranslationStrategyOption{
			otlptranslator.UnderscoreEscapingWithSuffixes, otlptranslator.UnderscoreEscapingWithoutSuffixes,
			otlptranslator.NoUTF8EscapingWithSuffixes, otlptranslator.NoTranslation,
		}[n&3],
		KeepIdentifyingResourceAttributes: n&4 != 0, PromoteScopeMetadata: n&8 != 0, ConvertHistogramsToNHCB: n&16 != 0,
		PromoteAllResourceAttributes: n&32 != 0,
	}
	if keys := []string{"a.b", "a_b", "job", "le", serviceName}; n&64 != 0 && s.PromoteAllResourceAttributes {
		s.IgnoreResourceAttributes = keys
	} else if n&64 != 0 {
		s.PromoteResourceAttributes = keys
	}
	return s
}

// generator encodes random requests itself, since a library would write each field once and in one order. It has
// few names and values, so that series recur and collide.
type generator struct {
	*rand.Rand
	// sameKeys allows a key twice in a list of attributes.
	sameKeys bool
}

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g generator) upTo(n int, field func() string) (fields []string) {
	for range g.IntN(n + 1) {
		fields = append(fields, field())
	}
	return fields
}

// single returns a field that is not a list: mostly once, rarely twice or not at all.
func (g generator) single(field func() string) []string {
	if g.oneIn(20) {
		return g.upTo(2, field)
	}
	return []string{field()}
}

func (g generator) text(number uint64, from ...string) []string {
	return g.single(func() string { return message(number, pick(g, from...)) })
}

func (g generator) message(number uint64, groups ...[]string) string {
	fields := slices.Concat(groups...)
	if g.oneIn(20) {
		fields = append(fields, pick(g, integer(15, 300), fixed(99, 1), message(15, "future"), uvarint(20<<3|wireFixed32)+"four"))
	}
	if g.oneIn(4) {
		g.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	}
	return message(number, fields...)
}

func (g generator) float() float64 {
	if g.oneIn(8) {
		return pick(g, math.NaN(), math.Inf(1), math.Inf(-1), math.Copysign(0, -1), 1e-7, 1e21, g.NormFloat64())
	}
	return float64(g.IntN(20)) / 4
}

func (g generator) double(number uint64) []string {
	return g.single(func() string { return double(number, g.float()) })
}

func (g generator) value(number uint64) string {
	return g.message(number, g.single(func() string {
		switch kind := g.Uint64N(30); kind {
		case boolValue, intValue, indexValue:
			return integer(kind, pick[uint64](g, 0, 1, 404, math.MaxUint64))
		case doubleValue:
			return double(kind, g.float())
		case arrayValue:
			return g.message(kind, g.upTo(3, func() string { return g.value(1) }))
		case mapValue:
			return g.message(kind, g.attributes(1, 3))
		case bytesValue:
			return message(kind, pick(g, "", "\x00\xff"))
		}
		return message(stringValue, pick(g, "x", "x", "y", "1", "", "<é\"\n>", "\xff", strings.Repeat("é", 40), strings.Repeat("long", 40)))
	}))
}

func (g generator) attributes(number uint64, n int, likely ...string) []string {
	var used []string
	return g.upTo(n, func() string {
		key := pick(g, append(likely, "a.b", "host.name", "zone", "k8s.namespace.name")...)
		if g.oneIn(3) {
			key = pick(g, "a_b", "a-b", "a.c", "A", "1st", "_x", "x__y", "ü", "job", "instance", "le", "quantile", "__name__", "..name..",
				"name", "version", "otel.scope.version", "otel_scope_host", "service_name", "", "__")
		}
		if slices.Contains(used, key) && !g.sameKeys {
			return ""
		}
		used = append(used, key)
		return g.message(number, []string{message(1, key)}, g.single(func() string { return g.value(2) }))
	})
}

func (g generator) time(number, around uint64) []string {
	return g.single(func() string {
		if g.oneIn(30) {
			return fixed(number, pick[uint64](g, 0, math.MaxUint64, testTime, testTime+5, testTime+400e9))
		}
		return fixed(number, around+g.Uint64N(3)*1e9+10)
	})
}

func (g generator) number(asDouble, asInt uint64) []string {
	return g.single(func() string { return pick(g, double(asDouble, g.float()), fixed(asInt, g.Uint64N(9)-2)) })
}

func (g generator) exemplars(number uint64) []string {
	id := func(number uint64, size int) []string {
		return g.text(number, "", strings.Repeat("\x00", size), strings.Repeat("\xab", size))
	}
	return g.upTo(pick(g, 0, 0, 4), func() string {
		return g.message(number, g.time(2, testTime), g.number(3, 6), id(4, 8), id(5, 16), g.attributes(7, 2, traceLabel, spanLabel))
	})
}

// list returns the fields of a list of numbers with tags of one byte, mostly packed.
func (g generator) list(number uint64, n int, field func() string) []string {
	return g.single(func() string {
		packed, all := !g.oneIn(8), ""
		for range n {
			if packed {
				all += field()[1:]
			} else {
				all += field()
			}
		}
		if packed {
			return message(number, all)
		}
		return all
	})
}

func (g generator) count() uint64 { return pick[uint64](g, 0, 0, 0, 0, 1, 7, 1000, g.Uint64()) }

func (g generator) buckets(number uint64) []string {
	return g.single(func() string {
		offset := g.Int32N(40) - 20
		if g.oneIn(20) {
			offset += math.MaxInt32
		}
		return g.message(number, []string{signed(1, offset)}, g.list(2, g.IntN(20), func() string { return integer(2, g.count()) }))
	})
}

func (g generator) point(kind metricKind) string {
	common := func(attributes, flags uint64) []string {
		return slices.Concat(g.attributes(attributes, 3), g.time(2, testTime-10e9), g.time(3, testTime),
			g.upTo(1, func() string { return integer(flags, pick[uint64](g, 0, 0, 0, 1, 2)) }))
	}
	count := func(number uint64) []string { return g.single(func() string { return fixed(number, g.count()) }) }
	switch kind {
	case explicitHistogram:
		n := g.IntN(7)
		return g.message(1, common(9, 10), count(4), g.double(5), g.exemplars(8), g.double(11),
			g.list(6, pick(g, n+1, n+1, n+1, 0, 3), func() string { return fixed(6, g.count()) }), g.list(7, n, func() string { return double(7, g.float()) }))
	case exponentialHistogram:
		scale := g.single(func() string { return signed(6, pick[int32](g, -5, -4, 0, 3, 8, 9, 10, 20, 99)) })
		return g.message(1, common(1, 10), count(4), g.double(5), scale, count(7), g.buckets(8), g.buckets(9), g.exemplars(11), g.double(14))
	case summary:
		return g.message(1, common(7, 8), count(4), g.double(5), g.upTo(3, func() string { return g.message(6, g.double(1), g.double(2)) }))
	default:
		return g.message(1, common(7, 8), g.number(4, 6), g.exemplars(5))
	}
}

func (g generator) metric() string {
	data := g.single(func() string {
		kind := pick(g, gauge, sum, explicitHistogram, exponentialHistogram, summary)
		return g.message(uint64(kind), g.upTo(4, func() string { return g.point(kind) }),
			g.single(func() string { return integer(2, pick[uint64](g, 1, 1, 1, 2, 2, 2, 2, 2, 2, 3)) }), g.upTo(2, func() string { return integer(3, g.Uint64N(3)) }))
	})
	return g.message(2, g.text(1, "m", "m", "m_sum", "http.total", "2xx.bytes", "größe", "target_info", "..."),
		g.text(2, "", "Help."), g.text(3, "", "", "1", "By", "m/s", "{thing}"), data)
}

func (g generator) resource() string {
	resource := g.single(func() string { return g.message(1, g.attributes(1, 6, identifyingKeys...)) })
	scope := func() string {
		own := g.single(func() string {
			return g.message(1, g.text(1, "", "lib", "other"), g.text(2, "", "1.0"), g.attributes(3, 2))
		})
		return g.message(pick[uint64](g, 2, 2, 2, 2, 2, 1000), own, g.single(g.metric), g.upTo(1, g.metric), g.text(3, "", "url"))
	}
	return g.message(1, resource, g.single(scope), g.upTo(1, scope))
}

func (g generator) request() string {
	first := g.resource()
	if g.oneIn(10) {
		return first + first
	}
	return first + strings.Join(g.upTo(1, g.resource), "")
}
