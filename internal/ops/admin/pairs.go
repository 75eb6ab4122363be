package admin

import (
	"maps"
	"net/http"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// Pair is one HA cluster of Prometheus servers in the response of GET /api/v1/admin/pairs.
type Pair struct {
	Tenant  string `json:"tenant"`
	Cluster string `json:"cluster"`
	// Replica is the elected server, whose samples are stored.
	Replica string `json:"replica"`
	// Since is the sample time from which it counts.
	Since string `json:"since"`
	// LastSample is the time of its newest sample. It is empty if no node has stored
	// one since it started, or if the metadata leader does not answer.
	LastSample string `json:"last_sample,omitempty"`
	// Pending is true while some nodes may not know of the election.
	Pending bool `json:"pending,omitempty"`
}

func (a *tenantAPI) pairs(r *http.Request) (any, error) {
	list := []Pair{}
	elections := a.client.Map().Elections()
	if len(elections) == 0 {
		return list, nil
	}
	beats, now := a.cluster.clusterBeats(r.Context()), a.now()
	for _, e := range elections {
		current := e.Current()
		p := Pair{Cluster: e.Group, Replica: current.Replica, Since: placedFrom(current.From), Pending: e.Pending}
		p.Tenant, _ = a.client.TenantName(e.Tenant)
		last, heard := metasvc.LastHeard(maps.Values(beats), e.ID, e.Round, now)
		if stored := last.StoredSpan().Join(last.Early, 0); heard && !stored.Empty() {
			p.LastSample = quorate.FormatTime(stored.Last())
		}
		list = append(list, p)
	}
	return list, nil
}
