package kernel

// rates writes rate, increase or delta, with the operations of Prometheus' extrapolatedRate in
// their order. The windows already contain most of the extrapolation. The exception: a counter
// cannot have been negative, so it may have started within the window.
func (e *Evaluator) rates(row, values []float64, windows []window) {
	counter := e.plan.Function != Delta
	resets := e.resets
	row = row[:len(windows)]
	if counter && len(resets) == 0 {
		e.plan.risingRates(row, values, windows)
		return
	}
	for i := range windows {
		w := &windows[i]
		if w.last < 0 {
			row[i] = Missing()
			continue
		}
		first := values[w.first]
		difference := values[w.last] - first
		if counter {
			for len(resets) > 0 && resets[0] <= w.first {
				resets = resets[1:]
			}
			for _, at := range resets {
				if at > w.last {
					break
				}
				difference += values[at-1]
			}
		}
		row[i] = e.plan.rate(w, first, difference)
	}
}

// risingRates is rates for a counter without resets. Its loop has no call for most steps.
func (p *Plan) risingRates(row, values []float64, windows []window) {
	row = row[:len(windows)]
	for i := range windows {
		w := &windows[i]
		if w.last < 0 {
			row[i] = Missing()
			continue
		}
		first := values[w.first]
		difference := values[w.last] - first
		row[i] = difference * w.factor
		if !surelyBeganBefore(w, first, difference) && difference != 0 {
			row[i] = p.rate(w, first, difference)
		}
	}
}

// rate is one step of rates, for a difference that includes the resets.
func (p *Plan) rate(w *window, first, difference float64) float64 {
	if p.Function != Delta && difference > 0 && first >= 0 && !surelyBeganBefore(w, first, difference) {
		if zero := w.interval * (first / difference); zero < w.toStart {
			return difference * p.factor(w, zero)
		}
	}
	return difference * w.factor
}

// instant writes irate or idelta, from the last two samples of each window. After a
// reset, a counter starts at zero.
func (f Function) instant(row, values []float64, windows []window) {
	for i := range windows {
		w := &windows[i]
		if w.last < 0 {
			row[i] = Missing()
			continue
		}
		row[i] = f.instantOf(values[w.last-1], values[w.last], w.interval)
	}
}

func (f Function) instantOf(before, v, seconds float64) float64 {
	if f == InstantDelta || !(v < before) {
		v -= before
	}
	if f == InstantRate {
		v /= seconds
	}
	return v
}

// surelyBeganBefore detects for most counters, without a division, that they were zero
// before the extrapolated start. The margin is much larger than rounding errors. Below
// the minimum product, rounding errors are no longer relative.
func surelyBeganBefore(w *window, first, difference float64) bool {
	const margin, least = 1 + 1e-12, 1e-280
	product := first * w.interval
	return product > w.toStart*difference*margin && product > least
}
