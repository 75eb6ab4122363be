package intake

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/encoding/protowire"
)

// otlpType is the type of a field in OTLP: a scalar, or one of its messages.
type otlpType uint8

const (
	typeString otlpType = iota
	typeBytes
	typeTraceID
	typeSpanID
	typeBool
	typeTemporality
	typeInt32
	typeSint32
	typeUint32
	typeInt64
	typeUint64
	typeSfixed64
	typeFixed64
	typeDouble

	// typeUnknown is the first message. It has no fields, so all that it contains is skipped.
	typeUnknown
	typeRequest
	typeResourceMetrics
	typeResource
	typeEntity
	typeScopeMetrics
	typeScope
	typeMetric
	typeGauge
	typeSum
	typeHistogram
	typeExponential
	typeSummary
	typeNumberPoint
	typeHistogramPoint
	typeExponentialPoint
	typeSummaryPoint
	typeBuckets
	typeQuantile
	typeExemplar
	typeKeyValue
	typeAnyValue
	typeArray
	typeMap
)

func (t otlpType) wireType() protowire.Type {
	switch {
	case typeBool <= t && t <= typeUint64:
		return protowire.VarintType
	case typeSfixed64 <= t && t <= typeDouble:
		return protowire.Fixed64Type
	}
	return protowire.BytesType
}

// otlpField is a field of a message, with both of its names in JSON.
type otlpField struct {
	name, snakeName string
	tag             uint64
	of              otlpType
	isList          bool
	// usual is the name in quotes with a colon. word has its first eight bytes, in the bits of mask.
	usual      string
	word, mask uint64
}

func single(number protowire.Number, name string, of otlpType) otlpField {
	var snake strings.Builder
	for _, c := range name {
		if unicode.IsUpper(c) {
			snake.WriteByte('_')
		}
		snake.WriteRune(unicode.ToLower(c))
	}
	f := otlpField{name: name, snakeName: snake.String(), tag: protowire.EncodeTag(number, of.wireType()), of: of, usual: `"` + name + `":`}
	f.mask = math.MaxUint64 >> (8 * max(8-len(f.usual), 0))
	f.word = wordAt(f.usual+"        ", 0) & f.mask
	return f
}

func listOf(number protowire.Number, name string, of otlpType) otlpField {
	f := single(number, name, of)
	f.isList = true
	return f
}

// field returns the field of a message that has a name, or nil.
func (t otlpType) field(name string) *otlpField {
	fields := otlpFields[t]
	for i := range fields {
		if f := &fields[i]; f.name == name || f.snakeName == name {
			return f
		}
	}
	return nil
}

// otlpFields has the fields of each message, the frequent ones first.
var otlpFields = [...][]otlpField{
	typeRequest: {listOf(1, "resourceMetrics", typeResourceMetrics)},
	typeResourceMetrics: {
		single(1, "resource", typeResource), listOf(2, "scopeMetrics", typeScopeMetrics), single(3, "schemaUrl", typeString),
		listOf(1000, "deprecatedScopeMetrics", typeScopeMetrics),
	},
	typeResource: {listOf(1, "attributes", typeKeyValue), single(2, "droppedAttributesCount", typeUint32), listOf(3, "entityRefs", typeEntity)},
	typeEntity: {
		single(1, "schemaUrl", typeString), single(2, "type", typeString), listOf(3, "idKeys", typeString), listOf(4, "descriptionKeys", typeString),
	},
	typeScopeMetrics: {single(1, "scope", typeScope), listOf(2, "metrics", typeMetric), single(3, "schemaUrl", typeString)},
	typeScope: {
		single(1, "name", typeString), single(2, "version", typeString), listOf(3, "attributes", typeKeyValue),
		single(4, "droppedAttributesCount", typeUint32),
	},
	typeMetric: {
		single(1, "name", typeString), single(2, "description", typeString), single(3, "unit", typeString),
		single(5, "gauge", typeGauge), single(7, "sum", typeSum), single(9, "histogram", typeHistogram),
		single(10, "exponentialHistogram", typeExponential), single(11, "summary", typeSummary), listOf(12, "metadata", typeKeyValue),
	},
	typeGauge:       {listOf(1, "dataPoints", typeNumberPoint)},
	typeSum:         {listOf(1, "dataPoints", typeNumberPoint), temporalityField, single(3, "isMonotonic", typeBool)},
	typeHistogram:   {listOf(1, "dataPoints", typeHistogramPoint), temporalityField},
	typeExponential: {listOf(1, "dataPoints", typeExponentialPoint), temporalityField},
	typeSummary:     {listOf(1, "dataPoints", typeSummaryPoint)},
	typeNumberPoint: {
		listOf(7, "attributes", typeKeyValue), startField, timeField, single(4, "asDouble", typeDouble), single(6, "asInt", typeSfixed64),
		listOf(5, "exemplars", typeExemplar), single(8, "flags", typeUint32),
	},
	typeHistogramPoint: {
		listOf(9, "attributes", typeKeyValue), startField, timeField, countField, sumField,
		listOf(6, "bucketCounts", typeFixed64), listOf(7, "explicitBounds", typeDouble), listOf(8, "exemplars", typeExemplar),
		single(10, "flags", typeUint32), single(11, "min", typeDouble), single(12, "max", typeDouble),
	},
	typeExponentialPoint: {
		listOf(1, "attributes", typeKeyValue), startField, timeField, countField, sumField,
		single(6, "scale", typeSint32), single(7, "zeroCount", typeFixed64), single(8, "positive", typeBuckets), single(9, "negative", typeBuckets),
		single(10, "flags", typeUint32), listOf(11, "exemplars", typeExemplar), single(12, "min", typeDouble), single(13, "max", typeDouble),
		single(14, "zeroThreshold", typeDouble),
	},
	typeSummaryPoint: {
		listOf(7, "attributes", typeKeyValue), startField, timeField, countField, sumField,
		listOf(6, "quantileValues", typeQuantile), single(8, "flags", typeUint32),
	},
	typeBuckets:  {single(1, "offset", typeSint32), listOf(2, "bucketCounts", typeUint64)},
	typeQuantile: {single(1, "quantile", typeDouble), single(2, "value", typeDouble)},
	typeExemplar: {
		single(2, "timeUnixNano", typeFixed64), single(3, "asDouble", typeDouble), single(4, "spanId", typeSpanID),
		single(5, "traceId", typeTraceID), single(6, "asInt", typeSfixed64), listOf(7, "filteredAttributes", typeKeyValue),
	},
	typeKeyValue: {single(1, "key", typeString), single(2, "value", typeAnyValue)}, // keyStrindex is only for profiles
	typeAnyValue: {
		single(1, "stringValue", typeString), single(3, "intValue", typeInt64), single(2, "boolValue", typeBool),
		single(4, "doubleValue", typeDouble), single(5, "arrayValue", typeArray), single(6, "kvlistValue", typeMap),
		single(7, "bytesValue", typeBytes), single(8, "stringValueStrindex", typeInt32),
	},
	typeArray: {listOf(1, "values", typeAnyValue)},
	typeMap:   {listOf(1, "values", typeKeyValue)},
}

// The fields that several messages have.
var (
	temporalityField = single(2, "aggregationTemporality", typeTemporality)
	startField       = single(2, "startTimeUnixNano", typeFixed64)
	timeField        = single(3, "timeUnixNano", typeFixed64)
	countField       = single(4, "count", typeFixed64)
	sumField         = single(5, "sum", typeDouble)
)

// temporalities has the name of each number.
var temporalities = []string{"AGGREGATION_TEMPORALITY_UNSPECIFIED", "AGGREGATION_TEMPORALITY_DELTA", "AGGREGATION_TEMPORALITY_CUMULATIVE"}

// wholeRange returns the size of a type of whole numbers, and whether they have a sign.
func (t otlpType) wholeRange() (bits int, signed bool) {
	bits = 64
	if t <= typeUint32 {
		bits = 32
	}
	return bits, !slices.Contains([]otlpType{typeUint32, typeUint64, typeFixed64}, t)
}

// rule says how JSON writes a value of the type.
func (t otlpType) rule() string {
	if t >= typeUnknown {
		return "an object"
	}
	if rule, found := scalarRules[t]; found {
		return rule
	}
	bits, signed := t.wholeRange()
	if signed {
		return fmt.Sprintf("a whole number of %d bits", bits)
	}
	return fmt.Sprintf("a whole number of %d bits without a sign", bits)
}

var scalarRules = map[otlpType]string{
	typeString:      "a string",
	typeBytes:       "a string in base64",
	typeTraceID:     "a string of 32 hexadecimal digits",
	typeSpanID:      "a string of 16 hexadecimal digits",
	typeBool:        "true or false",
	typeTemporality: "a number, or one of " + strings.Join(temporalities, ", "),
	typeDouble:      `a number, "NaN", "Infinity" or "-Infinity"`,
}
