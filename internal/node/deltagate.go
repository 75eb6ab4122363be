package node

import (
	"context"
	"net/http"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/tenancy"
	"github.com/quorate/quorate/internal/transfer/writepath"
)

// deltaGate serves remote write. It keeps copies of deltas out of tenants whose rates would be wrong; see
// writepath.DeltasHeader.
type deltaGate struct {
	tenancy tenancy.Config
	admit   func(ctx context.Context, tenant string) error
	writes  http.Handler
}

// ServeHTTP implements http.Handler.
func (g deltaGate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost && r.Header.Get(writepath.DeltasHeader) != "" {
		w.Header().Set(writepath.DeltasHeader, "1")
		if err := g.check(r); err != nil {
			refuseWrite(w, r, err)
			return
		}
	}
	g.writes.ServeHTTP(w, r)
}

func (g deltaGate) check(r *http.Request) error {
	if !strings.Contains(r.Header.Get("Content-Type"), "io.prometheus.write.v2.Request") {
		return quorate.Errorf(quorate.Unsupported, "a request with %s needs remote write 2.0, because 1.0 has no start timestamps", writepath.DeltasHeader)
	}
	tenant, err := g.tenancy.FromRequest(r)
	if err != nil {
		return err
	}
	if err = g.admit(r.Context(), tenant); err != nil && quorate.KindOf(err) == quorate.Invalid { // a 400 would make a forwarder drop the samples
		return quorate.Errorf(quorate.Forbidden, "the source of the samples has deltas: %w", err)
	}
	return err
}
