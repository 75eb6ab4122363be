package main

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/base/sizetext"
)

// formatNumber formats the number in a field for a table. The result has no space, so that scripts
// can split a row into its columns.
func formatNumber(field string, number json.Number) string {
	text := number.String()
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && (field == "bytes" || strings.HasSuffix(field, "_bytes")) {
		return strings.ReplaceAll(sizetext.Round(n), " ", "")
	}
	switch value, err := number.Float64(); {
	case err != nil || field == "value" || field == "step": // limits and steps are given, not measured
		return text
	case field == "cpu":
		return fmt.Sprintf("%.1f%%", 100*value)
	case strings.ContainsAny(text, ".e"):
		return roundFraction(value)
	}
	return text
}

// roundFraction writes a number with three significant digits. It keeps all digits before the
// point, and at most four after it.
func roundFraction(value float64) string {
	decimals := 0
	for size := math.Abs(value); size < 100 && decimals < 4; size *= 10 {
		decimals++
	}
	scale := math.Pow10(decimals)
	rounded := math.Round(value*scale) / scale
	if rounded == 0 && value > 0 {
		return "<0.0001"
	}
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
