package otlp

import (
	"bytes"
	"sort"

	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/internal/model/wire"
)

// receiverSlack is by how much (ms) the start times of a collector's receiver may move. An SDK reads its clock once,
// but a receiver computes the start of what it watches from whole seconds: hostmetrics from the boot time, and
// redis from the uptime.
const receiverSlack = 1000

// CumulativePoint implements wire.PointSource for the series of the current part.
func (r *Request) CumulativePoint(series int) (_ wire.CumulativePoint, ok bool) {
	all := r.part.series
	p := &r.points[all[series].point]
	m := &r.metrics[p.metric]
	if m.kind == targetInfo || m.kind == gauge || m.delta {
		return wire.CumulativePoint{}, false
	}
	point := wire.CumulativePoint{First: sort.Search(series, func(i int) bool { return all[i].point == all[series].point })}
	s, isWholeSecond := &r.scopes[m.scope], p.start%(1000*millisecond) == 0
	if isService := s.hasTarget(model.JobLabel); !isService || s.isReceiver || isWholeSecond {
		point.Slack = receiverSlack
	}
	return point, true
}

// namesReceiver reports whether an InstrumentationScope is that of a collector's receiver, whose resource may have
// got a service.name from a processor. Its name is the receiver's package, or begins with otelcol/ in older versions.
func (r *Request) namesReceiver(message []byte) bool {
	var name []byte
	f := r.fields(message)
	for f.next() {
		if f.is(1, wireBytes) {
			name = f.bytes()
		}
	}
	return bytes.HasPrefix(name, []byte("github.com/open-telemetry/opentelemetry-collector-contrib/receiver/")) || bytes.HasPrefix(name, []byte("otelcol/"))
}
