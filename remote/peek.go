package remote

import "math"

// peekSeries is the number of series with samples by which a body is classified. One is too few: a current
// request may begin with the series of an exporter that sets old timestamps itself.
const peekSeries = 64

// histogramTimestamp is the field of a Histogram with its time, in both versions.
const histogramTimestamp = 15

// peekNewest returns the newest time (ms) with which one of the first series of a decompressed body begins.
// It stops at one that is at or after since. A body without samples gets since. Malformed bytes are left to the parser.
func peekNewest(v version, body []byte, since int64) int64 {
	series, histograms := int32(v1RequestSeries), int32(v1SeriesHistograms)
	if v == version2 {
		series, histograms = v2RequestSeries, v2SeriesHistograms
	}
	old, newest := 0, int64(math.MinInt64)
	for old < peekSeries {
		f, _, size := nextField(body)
		if size == 0 {
			break
		}
		body = body[size:]
		if f.number != series {
			continue
		}
		t, found := firstTime(f.bytes, histograms)
		if !found {
			continue
		}
		if t >= since {
			return t
		}
		old, newest = old+1, max(newest, t)
	}
	if old == 0 {
		return since
	}
	return newest
}

// firstTime returns the time of the first sample of a TimeSeries, given the number of its field for histograms.
func firstTime(series []byte, histograms int32) (t int64, found bool) {
	for {
		f, _, size := nextField(series)
		if size == 0 {
			return 0, false
		}
		switch f.number {
		case v1SeriesSamples: // the same in 2.0
			s, ok := parseSample(f.bytes)
			return s.timestamp, ok
		case histograms:
			return histogramTime(f.bytes), true
		}
		series = series[size:]
	}
}

func histogramTime(message []byte) int64 {
	for {
		f, t, size := nextField(message)
		if size == 0 || f.number == histogramTimestamp {
			return int64(t)
		}
		message = message[size:]
	}
}
