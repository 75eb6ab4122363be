package sampletext

import (
	"math"
	"slices"
)

// JSONLines writes VictoriaMetrics' format of JSON lines.
type JSONLines struct {
	// Starts adds "start_timestamps" to the lines that have any. Deltas also adds "deltas":true to those, which
	// says that their tenant has deltas. VictoriaMetrics ignores both (lib/protoparser/vmimport/parser.go).
	Starts, Deltas bool

	clock Clock
	// The times of the last line and their text. The series of one scrape share them.
	times []int64
	text  []byte
}

// Append appends a line with the samples of a run.
func (j *JSONLines) Append(to []byte, of *Run) []byte {
	to = appendMetric(append(to, `{"metric":`...), of.Series)
	to = appendValues(append(to, `,"values":[`...), of.Values)
	if !slices.Equal(j.times, of.Times) {
		j.times, j.text = append(j.times[:0], of.Times...), j.appendTimes(j.text[:0], of.Times)
	}
	to = append(append(to, `],"timestamps":[`...), j.text...)
	if !j.Starts || len(of.Starts) == 0 {
		return append(to, "]}\n"...)
	}
	to = j.appendTimes(append(to, `],"start_timestamps":[`...), of.Starts)
	for range len(of.Times) - len(of.Starts) {
		to = append(to, ",0"...)
	}
	if j.Deltas {
		return append(to, "],\"deltas\":true}\n"...)
	}
	return append(to, "]}\n"...)
}

// appendTimes appends the elements of a JSON array.
func (j *JSONLines) appendTimes(to []byte, times []int64) []byte {
	text, at := Spare(to, len(times))
	for _, ms := range times {
		at += j.clock.PutMillis((*Field)(text[at:]), ms) + 1
		text[at-1] = ','
	}
	return text[:max(at-1, len(to))]
}

// appendValues appends the elements of a JSON array.
func appendValues(to []byte, values []float64) []byte {
	if len(values) == 0 {
		return to
	}
	to, at := Spare(to, len(values))
	for i := 0; i < len(values); {
		v, field := values[i], (*Field)(to[at:])
		size := putValue(field, v, &jsonWords) + 1
		field[size-1] = ','
		at, i = at+size, i+1
		if i < len(values) && math.Float64bits(values[i]) == math.Float64bits(v) {
			for text := *field; i < len(values) && math.Float64bits(values[i]) == math.Float64bits(v); at, i = at+size, i+1 {
				*(*Field)(to[at:]) = text
			}
		}
	}
	return to[:at-1]
}
