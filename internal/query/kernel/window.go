package kernel

import "slices"

// window is the data of a step's window that depends only on the times of its samples.
type window struct {
	first, last int32 // positions of samples; last is -1 if there are too few
	count       int32 // of samples

	// In seconds, for functions that extrapolate: interval is from the first to the
	// last sample, toStart and toEnd are the extrapolated distances to the window's
	// ends. For instant functions, interval is between the last two samples.
	interval, toStart, toEnd float64
	// factor is multiplied with a difference.
	factor float64
}

// windows are the windows over the times of a series, at the steps of its life.
type windows struct {
	first   int // the position of the first step
	steps   []window
	samples Samples
}

func (ws *windows) set(p *Plan, times []int64) {
	n := 0
	if ws.first = 0; len(times) > 0 {
		ws.first, n = p.life(times[0], times[len(times)-1])
	}
	ws.steps = resized(ws.steps, n)
	p.place(ws.steps, ws.first, times)
	var samples Samples
	read := int32(0) // number of samples already counted
	for i := range ws.steps {
		w := &ws.steps[i]
		if w.last >= 0 {
			samples.Windows++
		}
		if end := w.first + w.count; w.count > 0 {
			samples.Counted += int64(w.count)
			samples.Read += int64(end - max(w.first, read))
			read = end
		}
	}
	ws.samples = samples
}

// life returns the n steps whose windows overlap a closed range of time.
func (p *Plan) life(mint, maxt int64) (first, n int) {
	firstEnd, lastEnd := p.Start-p.Offset, p.End-p.Offset
	if mint > lastEnd || maxt <= firstEnd-p.Window {
		return 0, 0
	}
	if mint > firstEnd {
		first = int((mint-firstEnd-1)/p.Step) + 1
	}
	if maxt <= lastEnd-p.Window {
		lastEnd = maxt + p.Window - 1
	}
	return first, int((lastEnd-firstEnd)/p.Step) + 1 - first
}

// resized returns scratch space of a length.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// farSamples is the distance from which the end of a window is found by a binary search.
const farSamples = 128

// place sets the window of each step. Its left end is exclusive.
func (p *Plan) place(windows []window, firstStep int, times []int64) {
	hidden, _ := slices.BinarySearch(times, p.Oldest)
	first, next := hidden, hidden // next is the first sample after the window
	least := int32(p.Function.leastSamples())
	extrapolates := p.Function == Rate || p.Function == Increase || p.Function == Delta
	for i := range windows {
		end := p.Start + int64(firstStep+i)*p.Step - p.Offset
		start := end - p.Window
		if far := next + farSamples; far < len(times) && times[far] <= end {
			next = far + upTo(times[far:], end)
		}
		for next < len(times) && times[next] <= end {
			next++
		}
		w := &windows[i]
		*w = window{last: -1}
		if p.Function.selects() {
			if next > hidden && times[next-1] > start {
				w.first, w.last = int32(next-1), int32(next-1)
			}
			continue
		}
		for first < next && times[first] <= start {
			first++
		}
		w.first, w.count = int32(first), int32(next-first)
		if w.count < least {
			continue
		}
		if w.last = int32(next - 1); extrapolates {
			w.extrapolate(p, start, end, times[first], times[next-1])
		} else if least > 1 {
			w.interval = float64(times[next-1]-times[next-2]) / 1000
		}
	}
}

// extrapolate computes how far the first and the last sample are extrapolated: up to
// the window's end if that is not much farther away than samples are from each other,
// otherwise by half of the average distance between samples. The source is Prometheus'
// extrapolatedRate.
func (w *window) extrapolate(p *Plan, start, end, first, last int64) {
	w.toStart = float64(first-start) / 1000
	w.toEnd = float64(end-last) / 1000
	w.interval = float64(last-first) / 1000
	average := w.interval / float64(w.last-w.first)
	threshold := average * 1.1
	if w.toStart >= threshold {
		w.toStart = average / 2
	}
	if w.toEnd >= threshold {
		w.toEnd = average / 2
	}
	w.factor = p.factor(w, w.toStart)
}

// factor returns the factor for a difference over a window.
func (p *Plan) factor(w *window, toStart float64) float64 {
	factor := (w.interval + toStart + w.toEnd) / w.interval
	if p.Function == Rate {
		factor /= float64(p.Window) / 1000
	}
	return factor
}
