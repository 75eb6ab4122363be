package remote

import (
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"
)

func TestAZeroThresholdOfNaNIsRefused(t *testing.T) {
	h := &histogram.Histogram{ZeroThreshold: math.NaN()}
	for _, p := range []writev2.Histogram{writev2.FromIntHistogram(0, 1, h), writev2.FromFloatHistogram(0, 1, h.ToFloat(nil))} {
		_, err := appendHistogram(nil, &p)
		require.ErrorIs(t, err, errZeroThreshold)
	}
}
