package kernel

import "math"

// regression returns the slope of the least-squares line through samples, per second, and its
// value at a time. It has the operations of Prometheus' linearRegression in their order.
func regression(times []int64, values []float64, at int64) (slope, intercept float64) {
	var x, y, xy, xx, xCarry, yCarry, xyCarry, xxCarry float64
	constant := true
	for i, v := range values {
		constant = constant && (i == 0 || v == values[0])
		seconds := float64(times[i]-at) / 1e3
		x, xCarry = addTo(x, xCarry, seconds)
		y, yCarry = addTo(y, yCarry, v)
		xy, xyCarry = addTo(xy, xyCarry, seconds*v)
		xx, xxCarry = addTo(xx, xxCarry, seconds*seconds)
	}
	switch {
	case constant && math.IsInf(values[0], 0):
		return math.NaN(), math.NaN()
	case constant:
		return 0, values[0]
	}
	x, y, xy, xx = x+xCarry, y+yCarry, xy+xyCarry, xx+xxCarry
	n := float64(len(values))
	slope = (xy - x*y/n) / (xx - x*x/n)
	return slope, y/n - slope*x/n
}
