package benchmarks

import (
	"encoding/binary"
	"math"
	"strings"
)

const (
	// histogramMetrics is the number of metrics of kind bucketCounter.
	histogramMetrics = 8
	// histogramSchema and histogramZero are what Prometheus' Go client uses for a
	// bucket factor of 1.1: each bucket is 2^(1/8) times as wide as the one before.
	histogramSchema = 3
	histogramZero   = 0x1p-128
	bucketFactor    = 1.0905077326652577
)

// bucketGains is the most that each bucket gains in a round: a bell. Each is a
// mask of at most four bits, so one hash serves all buckets.
var bucketGains = [16]uint64{1, 1, 3, 3, 7, 7, 15, 15, 15, 7, 7, 3, 3, 1, 1, 1}

// withNativeHistograms returns the metrics with the last n histograms as native ones.
func withNativeHistograms(n int) [len(metrics)]metric {
	all := metrics
	for i := len(all) - 1; n > 0; i-- {
		if m := &all[i]; m.kind == bucketCounter {
			m.name, m.kind = strings.TrimSuffix(m.name, "_bucket"), nativeHistogram
			n--
		}
	}
	return all
}

// histogram is the state of one series of native histograms: durations in seconds.
type histogram struct {
	seed    uint64
	offset  int64   // the index of the first bucket
	lowest  float64 // the lower bound of that bucket
	count   uint64
	sum     float64
	buckets [len(bucketGains)]uint32
}

func newHistogram(seed uint64) *histogram {
	h := &histogram{seed: seed, offset: -20 - int64(seed%40)}
	h.lowest = math.Exp2(float64(h.offset-1) / (1 << histogramSchema))
	h.observe(0)
	return h
}

// observe adds the observations of a round.
func (h *histogram) observe(round int) {
	gains := mix(h.seed, uint64(round))
	// All observations of a round lie equally far into their buckets.
	value := h.lowest * (1 + (bucketFactor-1)*float64(1+mix(gains, 0)>>11)/(1<<53))
	for b, most := range bucketGains {
		gain := gains >> (4 * b) & most
		h.buckets[b] += uint32(gain)
		h.count += gain
		h.sum += float64(gain) * value
		value *= bucketFactor
	}
}

// Field tags of a histogram, which are the same in both versions of remote write.
const (
	histogramCount         = 1 << 3
	histogramSum           = 3<<3 | 1
	histogramSchemaField   = 4 << 3
	histogramZeroThreshold = 5<<3 | 1
	histogramZeroCount     = 6 << 3
	histogramSpans         = 11<<3 | 2
	histogramDeltas        = 12<<3 | 2
	histogramTimestamp     = 15 << 3

	spanOffset = 1 << 3
	spanLength = 2 << 3
)

// appendTo appends the histogram's message to dst. It has at most 127 bytes, since
// a bucket takes at most five.
func (h *histogram) appendTo(dst []byte, timestamp int64) []byte {
	dst = binary.AppendUvarint(append(dst, histogramCount), h.count)
	if h.sum != 0 {
		dst = binary.LittleEndian.AppendUint64(append(dst, histogramSum), math.Float64bits(h.sum))
	}
	dst = binary.AppendVarint(append(dst, histogramSchemaField), histogramSchema)
	dst = binary.LittleEndian.AppendUint64(append(dst, histogramZeroThreshold), math.Float64bits(histogramZero))
	dst = append(dst, histogramZeroCount, 0) // part of a oneof, so its zero is written

	var room [len(bucketGains) * binary.MaxVarintLen32]byte
	span := binary.AppendVarint(append(room[:0], spanOffset), h.offset)
	dst = appendField(dst, histogramSpans, append(span, spanLength, byte(len(h.buckets))))

	deltas, before := room[:0], int64(0)
	for _, n := range h.buckets {
		deltas, before = binary.AppendVarint(deltas, int64(n)-before), int64(n)
	}
	dst = appendField(dst, histogramDeltas, deltas)
	return binary.AppendUvarint(append(dst, histogramTimestamp), uint64(timestamp))
}
