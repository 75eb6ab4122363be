package kernel

import "errors"

// ReasonOf returns why kernels have not taken a plan, as a word for metrics.
func ReasonOf(err error) string {
	if errors.Is(err, errHistograms) {
		return "native_histograms"
	}
	return "other"
}
