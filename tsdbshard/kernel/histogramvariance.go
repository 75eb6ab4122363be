package kernel

import (
	"math"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/quorate/quorate/tsdbshard/histograms"
)

// VarianceOf is histogram_stdvar, with the operations of Prometheus' histogramVariance.
func VarianceOf(h *histogram.FloatHistogram) float64 {
	mean, custom := h.Sum/h.Count, h.UsesCustomBuckets()
	var squares, carry float64
	for b := range histograms.Buckets(h) {
		if b.Count != 0 {
			off := middleOf(b.Lower, b.Upper, custom) - mean
			squares, carry = addTo(squares, carry, b.Count*off*off)
		}
	}
	return (squares + carry) / h.Count
}

// middleOf returns the value that stands for all observations of a bucket.
func middleOf(lower, upper float64, custom bool) float64 {
	switch {
	case custom:
		return (upper + lower) / 2
	case lower <= 0 && upper >= 0:
		return 0
	case upper < 0:
		return -math.Sqrt(upper * lower)
	}
	return math.Sqrt(upper * lower)
}
