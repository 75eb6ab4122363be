package admin

import (
	"context"
	"net/http"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/quorate/quorate"
)

// Discarded says what a node has given up of the samples that it does not serve.
type Discarded struct {
	Node string `json:"node"`
	// Moved are the directories that went to the trash.
	Moved []string `json:"moved"`
	// Dismissed are the tenants without a name that are no longer reported.
	Dismissed []quorate.TenantID `json:"dismissed"`
	// Waiting are the sets whose sealed files stay until the sets are recovered.
	Waiting []quorate.ReplicaSetID `json:"waiting"`
}

// discardUnserved has a node give up the samples that it does not serve.
func (a *setAPI) discardUnserved(r *http.Request) (any, error) {
	node, err := findNode(a.client.Map(), r.FormValue("node"))
	if err != nil {
		return nil, err
	}
	if node == a.self {
		return a.discardHere(r.Context())
	}
	var done Discarded
	err = a.cluster.askShown(r.Context(), node, methodDiscard, &emptypb.Empty{}, &done)
	return done, err
}

func (a *setAPI) discardHere(ctx context.Context) (Discarded, error) {
	u, err := a.local.DiscardUnserved(ctx)
	done := Discarded{Node: a.self.Name, Moved: []string{}, Dismissed: append([]quorate.TenantID{}, u.Nameless...), Waiting: []quorate.ReplicaSetID{}}
	for _, r := range append(u.Unknown, u.Kept...) {
		done.Moved = append(done.Moved, r.Path())
	}
	for _, r := range u.SealedSince {
		done.Waiting = append(done.Waiting, r.Set)
	}
	return done, err
}
