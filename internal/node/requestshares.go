package node

import (
	"net/http"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/slowclient"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/tenant/fairqueue"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

// requestShares shares the connections between tenants, by their requests in progress. Idle connections need no share,
// since new ones displace them.
type requestShares struct {
	// room returns the number of connections that the limit of open files allows.
	room  func() int
	usage *fairqueue.Usage
}

// limit leaves room for the reserve, because the limit of open files cannot be exceeded.
func (s requestShares) limit() int64 { return max(int64(s.room())*4/5, 1) }

// shared returns the handler of a route for senders that have what it needs.
func (s requestShares) shared(tenants tenancy.Config, of route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hold := s.usage.Open(payerOf(r, tenants, of.need), slowclient.Of(r.Context()))
		defer hold.Close()
		limit := s.limit()
		if hold.TakeOrReclaim(1, limit) {
			of.handler.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		of.refuse(w, r, quorate.Errorf(quorate.Unavailable, "%d other requests are in progress, and the limit of open files allows no more; retry later", limit))
	})
}

// payerOf returns the tenants against whom a request counts. It is empty if access control has not checked them,
// because anybody could name a tenant then.
func payerOf(r *http.Request, tenants tenancy.Config, need access.Need) string {
	if !need.NamesTenant() {
		return ""
	}
	names, _ := tenants.ForRead(r) // the handler rejects an invalid header
	return strings.Join(names, "|")
}
