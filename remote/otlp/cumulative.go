package otlp

import (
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
	m := &r.metrics[r.points[all[series].point].metric]
	if m.kind == targetInfo || m.kind == gauge || m.delta {
		return wire.CumulativePoint{}, false
	}
	point := wire.CumulativePoint{First: sort.Search(series, func(i int) bool { return all[i].point == all[series].point })}
	if isService := r.scopes[m.scope].hasTarget(model.JobLabel); !isService {
		point.Slack = receiverSlack
	}
	return point, true
}
