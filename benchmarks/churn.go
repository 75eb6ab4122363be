package benchmarks

import "iter"

// generation returns how often the target at a place has been replaced by a
// round. All targets live equally long. Their ages are spread evenly, so that
// every hour has the same number of replacements.
func (w *Workload) generation(place, round int) int {
	age := float64(place) / float64(len(w.targets))
	return int(age + float64(round)*w.cfg.Churn*w.cfg.Interval.Hours())
}

// replaced returns how many targets of the series from first up to last have
// been replaced by a round.
func (w *Workload) replaced(first, last, round int) (n int) {
	for place := first / seriesPerTarget; place*seriesPerTarget < last; place++ {
		n += w.generation(place, round)
	}
	return n
}

// targetIn returns the target at a place in a round. A successor is another pod
// of the same job in the same zone.
func (w *Workload) targetIn(place, round int) target {
	const cycle = len(jobs) * len(zones)
	stride := (len(w.targets) + cycle - 1) / cycle * cycle
	return newTarget(w.cfg, place+stride*w.generation(place, round))
}

// labelsIn yields the labels that the series from first up to last have in a
// round. Each slice is valid until the next one.
func (w *Workload) labelsIn(first, last, round int) iter.Seq[[]Label] {
	return func(yield func([]Label) bool) {
		var labels []Label
		var t target
		for i := first; i < last; i++ {
			if i == first || i%seriesPerTarget == 0 {
				t = w.targetIn(i/seriesPerTarget, round)
			}
			if labels = w.labelsOn(labels[:0], &t, i); !yield(labels) {
				return
			}
		}
	}
}
