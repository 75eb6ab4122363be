//go:build !skipslow

package node

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/quorate/quorate/internal/testing/testhistograms"
	"github.com/quorate/quorate/internal/testing/testpromql"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

// The times of a dashboardHistory, in ms. It has three midnights, and its clock passes the last one.
const (
	minuteMs = int64(60_000)
	hourMs   = 60 * minuteMs
	dayMs    = 24 * hourMs

	firstMidnight = 20_250 * dayMs
	lastMidnight  = firstMidnight + 2*dayMs
	firstSample   = firstMidnight - 90*minuteMs
	lastSample    = lastMidnight + 3*hourMs

	// Each day has no samples for a while. Retentions end there, so it does not matter that the clock runs.
	outageStart, outageEnd = 6 * hourMs, 7*hourMs + 30*minuteMs
)

func pick[T any](rng *rand.Rand, of ...T) T { return testpromql.Pick(rng, of...) }

// podSource generates the metrics that testpromql.Expressions asks for. Lives with the same labels are
// separate entries of series, and may overlap.
type podSource struct {
	rng    *rand.Rand
	series []testpromql.Series
}

// podLife is the time in which a pod is scraped.
type podLife struct {
	slot, generation   int
	from, to, interval int64
}

// addSteady adds pods that live all the time.
func (p *podSource) addSteady(pods int) {
	for slot := range pods {
		p.addPod(podLife{slot, 0, firstSample + p.offset(), lastSample, pick(p.rng, minuteMs, 2*minuteMs)})
	}
}

// addChurn adds pods that follow each other in some slots, from an hour before a time. Many end or begin just at it.
func (p *podSource) addChurn(firstSlot, slots int, around, until int64) {
	for slot := firstSlot; slot < firstSlot+slots; slot++ {
		for from := around - hourMs + p.offset(); from < until; {
			life := podLife{slot, slot % 3 * int(1+(from-firstSample)/minuteMs), from, from + 5*minuteMs + p.rng.Int64N(2*hourMs), pick(p.rng, minuteMs, minuteMs, 15_000)}
			if from < around && around < life.to && p.rng.IntN(3) == 0 {
				life.to = around
			}
			life.to = min(life.to, until)
			p.addPod(life)
			from = life.to + pick(p.rng, 0, 0, 6*minuteMs) + p.offset()
		}
	}
}

// addCrowd adds so many pods around a time that a selector has over 300 series.
func (p *podSource) addCrowd(around int64) {
	for slot := 100; slot < 260; slot++ {
		life := podLife{slot, 0, around - 8*minuteMs + p.offset(), around + p.rng.Int64N(12*minuteMs), minuteMs}
		p.addContainers(life, "app", "proxy")
		p.add(life.labels("info", "node", fmt.Sprint("node", slot%3)), p.constant(p.scrapes(life), 1))
	}
}

// offset returns the time of a scrape within its minute. Some are at the edges of windows and days.
func (p *podSource) offset() int64 {
	return pick(p.rng, 0, 0, minuteMs-1, 1234, p.rng.Int64N(minuteMs), p.rng.Int64N(minuteMs))
}

func (l podLife) labels(name string, more ...string) labels.Labels {
	return labels.FromStrings(append(more, "__name__", name, "ns", fmt.Sprint("n", l.slot%4), "pod", fmt.Sprint("p", l.slot, ".", l.generation))...)
}

func (p *podSource) add(ls labels.Labels, samples []chunk.Sample) {
	p.series = append(p.series, testpromql.Series{Metric: ls, Samples: samples})
}

func (p *podSource) addPod(life podLife) {
	rng, scrapes := p.rng, p.scrapes(life)
	p.addContainers(life, []string{"app", "proxy"}[:1+rng.IntN(2)]...)
	p.add(life.labels("info", "node", fmt.Sprint("node", (life.slot+rng.IntN(12)/11)%3)), p.constant(scrapes, 1))
	p.add(life.labels("ready"), p.constant(scrapes, 1, 0, 1))

	// A sender begins to add a unit or another type, so that the series goes on as another one.
	typed := p.constant(scrapes, 3, 4, 0.5)
	change := pick(rng, len(typed), len(typed), len(typed), rng.IntN(len(typed)+1), testpromql.FirstFrom(typed, (life.from/dayMs+1)*dayMs))
	p.add(life.labels("typed", "__type__", "gauge"), typed[:change])
	p.add(life.labels("typed", pick(rng, []string{"__type__", "counter"}, []string{"__type__", "gauge", "__unit__", "bytes"})...), typed[change:])

	if life.slot%4 == 1 {
		buckets := p.counter(scrapes, 1)
		for _, le := range []string{"0.5", "2", "10", "+Inf"} {
			p.add(life.labels("wait_bucket", "le", le), slices.Clone(buckets))
			for i := range buckets {
				if !math.IsNaN(buckets[i].V) {
					buckets[i].V = math.Floor(buckets[i].V * 1.5)
				}
			}
		}
	}
	if life.slot%5 == 4 && life.to-life.from < dayMs {
		p.add(life.labels("latency"), testhistograms.Kind{Observations: 1, Calm: 40}.Series(rng, life.from, minuteMs, int((life.to-life.from)/minuteMs)))
	}
}

// addContainers adds series whose exporter may set the timestamps, as cAdvisor does.
func (p *podSource) addContainers(life podLife, names ...string) {
	rng := p.rng
	for _, name := range names {
		scrapes, jitter := p.scrapes(life), pick[int64](rng, 1, 1, 5, 15_000, 15_000)
		for i := range scrapes {
			scrapes[i].T += rng.Int64N(jitter)
		}
		cpu := p.counter(scrapes, pick(rng, 1.0, 1, 8))
		if rng.IntN(6) == 0 { // it is idle
			cpu = p.constant(scrapes, 0, 40, 90)
		}
		p.add(life.labels("cpu_total", "container", name), cpu)
		memory := p.values(scrapes, func(float64, bool) float64 {
			if rng.IntN(300) == 0 {
				return pick(rng, math.NaN(), math.Inf(1), math.Inf(-1))
			}
			return float64(rng.IntN(24)-4) / 2
		})
		if rng.IntN(4) == 0 {
			memory = p.constant(scrapes, pick(rng, 0, 2.5, 7), 8, -1)
		}
		p.add(life.labels("memory", "container", name), memory)
	}
}

// scrapes returns the times of a life, which may have gaps. A value of 1 marks where the series becomes stale.
func (p *podSource) scrapes(life podLife) (all []chunk.Sample) {
	calm := pick(p.rng, 30, 300, math.MaxInt32, math.MaxInt32)
	for at := life.from; at < life.to; at += life.interval {
		s := chunk.Sample{T: at}
		if p.rng.IntN(calm) == 0 {
			at += life.interval * p.rng.Int64N(12)
		}
		if at != s.T || at+life.interval >= life.to {
			s.V = float64(p.rng.IntN(2))
		}
		all = append(all, s)
	}
	return all
}

// values returns a sample for each scrape. Events are rare, except next to midnight: stale markers, and
// those that next is told of.
func (p *podSource) values(scrapes []chunk.Sample, next func(before float64, event bool) float64) []chunk.Sample {
	all, v, calm := slices.Clone(scrapes), 0.0, pick(p.rng, 25, 500, math.MaxInt32)
	for i := range all {
		odds := calm
		if scrapes[max(i-1, 0)].T/dayMs != scrapes[min(i+1, len(all)-1)].T/dayMs {
			odds = 6
		}
		v = next(v, p.rng.IntN(odds) == 0)
		if all[i].V = v; scrapes[i].V == 1 || p.rng.Int64N(2*int64(odds)) == 0 {
			all[i].V = math.Float64frombits(value.StaleNaN)
		}
	}
	return all
}

// constant has the first value, and takes the next one at each event.
func (p *podSource) constant(scrapes []chunk.Sample, values ...float64) []chunk.Sample {
	events := 0
	return p.values(scrapes, func(_ float64, event bool) float64 {
		if event {
			events++
		}
		return values[events%len(values)]
	})
}

// counter grows in units of 1/scale, and is reset at each event.
func (p *podSource) counter(scrapes []chunk.Sample, scale float64) []chunk.Sample {
	return p.values(scrapes, func(v float64, event bool) float64 {
		if event {
			v = 0
		}
		return v + float64(p.rng.IntN(200))/scale
	})
}
