package kernel

import (
	"fmt"

	"github.com/prometheus/prometheus/model/histogram"
)

// Room limits the memory of a result.
type Room struct {
	// MaxValues is the maximum number of values in the result.
	MaxValues int
	// Take reserves memory before it is allocated. Its error
	// ends the evaluation. Nil means no limit.
	Take func(bytes int) error
	// TakeStates is told how many bytes the states of one result will have, as far as that is
	// known. They are not kept, so they do not add up as rows do. Nil means no limit.
	TakeStates func(bytes int) error
}

// ReserveStates reserves memory for all states of a result so far, before they are allocated.
func (r Room) ReserveStates(bytes int) error {
	if r.TakeStates == nil || bytes == 0 {
		return nil
	}
	return r.TakeStates(bytes)
}

// The memory of a row without its steps, and of each step.
const rowBytes, stepBytes = 2048, 48

// Reserve reserves memory for rows before they are allocated.
func (r Room) Reserve(rows, steps int) error {
	if r.Take == nil {
		return nil
	}
	return r.Take(rows * (rowBytes + steps*stepBytes))
}

// Check returns an error that wraps ErrNotTaken if the rows have too many values.
func (r Room) Check(rows, steps int) error {
	if rows*steps > r.MaxValues {
		return fmt.Errorf("more than %d values: %w", r.MaxValues, TooManyValues)
	}
	return nil
}

// histogramUnit is the number of bytes of a native histogram that count as one value,
// as in Prometheus.
const histogramUnit = 16

// reserveHistograms reserves memory for the native histograms of a row and returns the
// number of values as which they count.
func (r Room) reserveHistograms(row []*histogram.FloatHistogram) (values int, err error) {
	for _, h := range row {
		if h != nil {
			values += h.Size() / histogramUnit
		}
	}
	return values, r.Reserve(1, values)
}

// growing reserves memory for a result whose number of rows is not known in advance.
type growing struct {
	Room
	steps, reserved int
}

// reservedRows is the most rows that are reserved in advance.
const reservedRows = 256

// to is called with the current number of rows.
func (g *growing) to(rows int) error {
	if rows > g.reserved {
		more := max(rows-g.reserved, min(g.reserved, reservedRows))
		if err := g.Reserve(more, g.steps); err != nil {
			return err
		}
		g.reserved += more
	}
	return g.Check(rows, g.steps)
}
