package admin

import (
	"net/http"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// Format is the format of the cluster's stored data, as GET /api/v1/admin/format shows it.
type Format struct {
	// Active is the format in use.
	Active quorate.Format `json:"active"`
	// Newest is the newest format that the responding node supports.
	Newest quorate.Format `json:"newest"`
	// WaitingFor lists the nodes that do not agree to Newest yet.
	WaitingFor []FormatHolder `json:"waiting_for"`
	// OlderFiles counts the sealed sets that are still to be written in the active format.
	OlderFiles int `json:"older_files,omitempty"`
}

// FormatHolder is a node that holds back the activation of a format.
type FormatHolder struct {
	Node string `json:"node"`
	// Formats are the formats that the node agrees to, or "unknown" if it has not told
	// the current metadata leader.
	Formats string `json:"formats"`
}

func (a *nodeAPI) format(r *http.Request) (any, error) {
	m, newest := a.client.Map(), quorate.SupportedFormats().Newest
	f := Format{Active: m.Format(), Newest: newest, WaitingFor: []FormatHolder{}}
	for _, set := range m.Sets() {
		if set.HasOlderFile(f.Active) {
			f.OlderFiles++
		}
	}
	if f.Active == newest {
		return f, nil
	}
	beats := a.cluster.clusterBeats(r.Context())
	for _, node := range m.Nodes() {
		if agreed := agreedFormats(node, beats); node.State != metasvc.NodeRemoved && !agreed.Includes(newest) {
			f.WaitingFor = append(f.WaitingFor, FormatHolder{Node: node.ID.Name, Formats: agreed.String()})
		}
	}
	return f, nil
}

// agreedFormats returns the formats that a node agrees to, by its last heartbeat or else
// by its record.
func agreedFormats(node *metasvc.Node, beats map[quorate.NodeID]metasvc.Heartbeat) quorate.FormatRange {
	if beat, heard := beats[node.ID]; heard {
		return beat.Formats
	}
	return node.Formats
}
