package admin

import (
	"context"
	"slices"

	"github.com/quorate/quorate"
)

// Scope has the tenants that a sender may know about. They are IDs, because a name may pass to
// another tenant.
type Scope struct {
	All     bool
	Tenants []quorate.TenantID
}

// Covers reports whether a sender may know about what belongs to some tenants together, such as a
// query over them. What belongs to none is only for a sender who may know about all.
func (s Scope) Covers(tenants ...quorate.TenantID) bool {
	foreign := func(tenant quorate.TenantID) bool { return !slices.Contains(s.Tenants, tenant) }
	return s.All || len(tenants) > 0 && !slices.ContainsFunc(tenants, foreign)
}

type scopeKey struct{}

// WithScope returns a context for requests of a sender who may know only about some tenants. It
// concerns the problems, the events and the queries of the cluster; other endpoints need a sender who
// may know everything.
func WithScope(ctx context.Context, s Scope) context.Context {
	return context.WithValue(ctx, scopeKey{}, s)
}

// scopeOf returns the scope of a request, and whether it has one. Without one, the sender may know
// everything.
func scopeOf(ctx context.Context) (s Scope, limited bool) {
	s, limited = ctx.Value(scopeKey{}).(Scope)
	return s, limited
}
