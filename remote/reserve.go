package remote

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/internal/transfer/writepath"
)

// wholeLease is the key of the lease of a request whose parts are sent with a context.
type wholeLease struct{}

// Reserve returns functions for the memory of a request that a program translates into
// requests to ServeHTTP. The memory counts against
// Config.MaxInflightBytes. take returns an error of kind Unavailable if it does not fit,
// and an error for requests without a valid tenant. Call release at the end.
//
// Requests with the returned context are parts of this one: if it is the one that may
// exceed the limit, they may, too.
func (h *Handler) Reserve(r *http.Request) (ctx context.Context, take func(bytes int64) error, release func()) {
	var s *sending
	name, err := h.config.Tenancy.FromRequest(r)
	if err == nil {
		s, err = h.begin(r.Context(), writepath.Sender{Tenant: name})
	}
	if err != nil {
		return r.Context(), func(int64) error { return err }, func() {}
	}
	return context.WithValue(r.Context(), wholeLease{}, &s.whole), s.Reserve, s.Close
}

// leaseFor returns the lease of a request, which may be a part of another one.
func (h *Handler) leaseFor(ctx context.Context) lease {
	whole, _ := ctx.Value(wholeLease{}).(*lease)
	return lease{budget: &h.bytes, whole: whole}
}
