package sampletext

import (
	"math"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/value"
)

// AppendJSONValue appends a sample's value as an element of a JSON array.
func AppendJSONValue(to []byte, v float64) []byte {
	switch {
	case value.IsStaleNaN(v):
		return append(to, "null"...)
	case math.IsNaN(v):
		return append(to, `"null"`...)
	case math.IsInf(v, 1):
		return append(to, `"Infinity"`...)
	case math.IsInf(v, -1):
		return append(to, `"-Infinity"`...)
	}
	return appendNumber(to, v)
}

// SpecialValue returns the value for a JSON string in the place of a number. The value of a
// null is Stale.
func SpecialValue(text string) (v float64, ok bool) {
	if strings.EqualFold(text, "null") {
		return math.NaN(), true
	}
	v, err := strconv.ParseFloat(text, 64)
	return v, err == nil && (math.IsNaN(v) || math.IsInf(v, 0))
}

// Stale returns the value of a staleness marker.
func Stale() float64 { return math.Float64frombits(value.StaleNaN) }

// AppendCSVValue appends a sample's value as a CSV cell.
func AppendCSVValue(to []byte, v float64) []byte {
	switch {
	case value.IsStaleNaN(v):
		return append(to, "null"...)
	case math.IsNaN(v):
		return append(to, "NaN"...)
	case math.IsInf(v, 1):
		return append(to, "Inf"...)
	case math.IsInf(v, -1):
		return append(to, "-Inf"...)
	}
	return appendNumber(to, v)
}

// ParseCSVValue reads a CSV cell with a sample's value.
func ParseCSVValue(cell string) (float64, error) {
	if strings.EqualFold(cell, "null") {
		return Stale(), nil
	}
	return strconv.ParseFloat(cell, 64)
}

// mostWhole is the magnitude below which every whole number is an exact integer.
const mostWhole = 1 << 53

// appendNumber appends the shortest text that is read as the same number, in the form of
// encoding/json. Whole numbers are
// the most frequent ones, and formatting them as integers takes a fifth of the time.
func appendNumber(to []byte, v float64) []byte {
	size := math.Abs(v)
	if whole := int64(v); size < mostWhole && float64(whole) == v && (whole != 0 || !math.Signbit(v)) {
		return strconv.AppendInt(to, whole, 10)
	}
	if size != 0 && (size < 1e-6 || size >= 1e21) {
		return strconv.AppendFloat(to, v, 'e', -1, 64)
	}
	return strconv.AppendFloat(to, v, 'f', -1, 64)
}
