package blockmerge

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/write/overlap"
)

// parseSamples reads "SECOND=VALUE ...", where the value x is a staleness marker.
func parseSamples(text string) (samples []sample) {
	for field := range strings.FieldsSeq(text) {
		at, written, _ := strings.Cut(field, "=")
		seconds, _ := strconv.ParseInt(at, 10, 64)
		v, err := strconv.ParseFloat(written, 64)
		if err != nil {
			v = math.Float64frombits(value.StaleNaN)
		}
		samples = append(samples, sample{t: seconds * second, v: v})
	}
	return samples
}

func textOf(samples []sample) string {
	var fields []string
	for _, s := range samples {
		fields = append(fields, strings.Replace(fmt.Sprintf("%d=%g", s.t/second, s.v), "NaN", "x", 1))
	}
	return strings.Join(fields, " ")
}

func TestAReplicaFillsOnlyGaps(t *testing.T) {
	for name, c := range map[string]struct{ first, second, want string }{
		"no gap":                        {"0=1 60=2 120=3", "30=1 90=2", "0=1 60=2 120=3"},
		"one missed scrape":             {"0=1 120=3", "10=1 70=2 130=3", "0=1 70=2 120=3"},
		"an outage":                     {"0=1 300=6", "2=1 62=2 122=3 182=4 242=5 302=6", "0=1 62=2 122=3 182=4 242=5 300=6"},
		"a slow scrape before the gap":  {"0=9 240=12", "-20=7 40=8 100=10 160=11", "0=9 100=10 160=11 240=12"},
		"a slow scrape at its end":      {"0=1 240=5", "80=2 140=3 200=6 260=7", "0=1 80=2 140=3 240=5"},
		"a true reset in the gap":       {"0=9 300=3", "2=9 62=10 122=0 182=1 242=2 302=3", "0=9 62=10 122=0 182=1 242=2 300=3"},
		"a failed scrape":               {"0=1 60=x 180=4", "10=1 70=2 130=3 190=4", "0=1 70=2 130=3 180=4"},
		"the end of a series":           {"0=1 60=x", "-20=1 40=2 100=x", "0=1 40=2 100=x"},
		"an end that only one has seen": {"0=1 60=x", "-20=1 40=2", "0=1 40=2 60=x"},
		"an end that both have seen":    {"0=1 60=x", "-50=1 10=1 70=x", "-50=1 0=1 60=x"},
		"a series that returns":         {"0=1 60=x", "-50=1 10=1 70=x 910=5 970=6", "-50=1 0=1 60=x 910=5 970=6"},
		"copies of one server":          {"0=9 67=3 120=1", "0=9 5=7 67=3 70=8 120=1 121=0", "0=9 5=7 67=3 70=8 120=1 121=0"},
		"a series that moves":           {"0=9 60=8", "120=7 180=6", "0=9 60=8 120=7 180=6"},
		"results of rules":              {"0=1 60=2 180=4", "0=1.5 60=2.5 120=3.5 180=4.5", "0=1 60=2 120=3.5 180=4"},
	} {
		f := filler{samples: parseSamples(c.second)}
		require.Equal(t, c.want, textOf(f.fill(nil, parseSamples(c.first))), name)
	}
}

func TestAHistogramAfterAChangeOfReplicaMakesNoClaimAboutResets(t *testing.T) {
	histograms := func(text string) []sample {
		samples := parseSamples(text)
		for n := range samples {
			samples[n].h = &histogram.Histogram{CounterResetHint: histogram.NotCounterReset}
		}
		return samples
	}
	f := filler{samples: histograms("10=9 70=9 130=1 190=2")}
	var unknown []int64
	for _, s := range f.fill(nil, histograms("-60=9 0=9 240=3 300=4")) {
		if s.h.CounterResetHint == histogram.UnknownCounterReset {
			unknown = append(unknown, s.t/second)
		}
	}
	require.Equal(t, []int64{70, 240}, unknown)
}

// randomServer scrapes a counter of milliseconds for some hours, slowly now and then, with a wrong clock and with outages.
func randomServer(random *rand.Rand, interval int64, down func(t int64) bool) (samples []sample) {
	skew := random.Int64N(20 * second)
	for t := random.Int64N(interval); t < 6*hour; t += interval {
		seen := t
		if random.IntN(10) == 0 {
			seen += random.Int64N(interval * 2 / 3)
		}
		if !down(t) {
			samples = append(samples, sample{t: t + skew, v: float64(seen)})
		}
	}
	return samples
}

func TestAPairGivesOneUnbrokenCounterHoweverItIsDivided(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		interval := []int64{15 * second, 30 * second, minute, 2 * minute}[random.IntN(4)]
		var outages [6]Span // in turns of the first and the second server
		for n := range outages {
			start := int64(n)*hour + random.Int64N(10*minute)
			outages[n] = Span{start, start + random.Int64N(45*minute)}
		}
		var pair [2][]sample
		for n := range pair {
			pair[n] = randomServer(random, interval, func(t int64) bool { return outages[t/hour].has(t) && int(t/hour)%2 == n })
		}
		merged := (&filler{samples: pair[1]}).fill(nil, pair[0])
		_, resets := increaseOf(merged)
		require.Zero(t, resets, "seed %d", seed)
		for n := 1; n < len(merged); n++ {
			distance := merged[n].t - merged[n-1].t
			require.True(t, distance >= interval/2 && distance <= 2*overlap.SafeDistance(interval)+interval, "seed %d: %d ms at %d", seed, distance, merged[n].t)
		}

		var inParts []sample
		for start := int64(0); start < 7*hour; start += 37 * minute {
			span := Span{start, start + 37*minute - 1}
			wide := span.widened(marginFor(0))
			part := (&filler{samples: within(pair[1], wide)}).fill(nil, within(pair[0], wide))
			inParts = append(inParts, within(part, span)...)
		}
		require.True(t, slices.Equal(merged, inParts), "seed %d", seed)
	}
}
