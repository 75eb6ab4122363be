package node

import (
	"context"
	"net/http"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/writepath"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

// deltaGate serves remote write. It notes that a tenant gets a copy of deltas, and asks
// for the start timestamps of copies; see writepath.DeltasHeader and writepath.StartsHeader.
type deltaGate struct {
	tenancy tenancy.Config
	admit   func(ctx context.Context, tenant string) (takesPins bool, err error)
	writes  http.Handler
}

// ServeHTTP implements http.Handler.
func (g deltaGate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		starts, err := g.check(w.Header(), r)
		if err != nil {
			refuseWrite(w, r, err)
			return
		}
		if starts != deltamark.AllPlain {
			r = r.WithContext(writepath.WithIntake(r.Context(), starts))
		}
	}
	g.writes.ServeHTTP(w, r)
}

// check returns what becomes of a request's start timestamps. It also repeats the header of a copy in the answer.
func (g deltaGate) check(answer http.Header, r *http.Request) (deltamark.Intake, error) {
	switch deltas := r.Header.Get(writepath.DeltasHeader); {
	case deltas == "1":
		answer.Set(writepath.DeltasHeader, writepath.Marked)
		return g.checkDeltas(r)
	case deltas != "":
		answer.Set(writepath.DeltasHeader, writepath.Pinned)
		return g.checkDeltas(r)
	case r.Header.Get(writepath.StartsHeader) != "":
		answer.Set(writepath.StartsHeader, "1")
		return deltamark.AllPlain, checkVersion2(r, writepath.StartsHeader)
	}
	return deltamark.AllPlain, nil
}

func checkVersion2(r *http.Request, header string) error {
	if !strings.Contains(r.Header.Get("Content-Type"), "io.prometheus.write.v2.Request") {
		return quorate.Errorf(quorate.Unsupported, "a request with %s needs remote write 2.0, because 1.0 has no start timestamps", header)
	}
	return nil
}

func (g deltaGate) checkDeltas(r *http.Request) (deltamark.Intake, error) {
	if err := checkVersion2(r, writepath.DeltasHeader); err != nil {
		return deltamark.AllPlain, err
	}
	tenant, err := g.tenancy.FromRequest(r)
	if err != nil {
		return deltamark.AllPlain, err
	}
	switch takesPins, err := g.admit(r.Context(), tenant); {
	case !takesPins:
		return deltamark.KeepMarks, err
	case r.Header.Get(writepath.DeltasHeader) == writepath.Pinned:
		return deltamark.KeepPins, err
	default:
		return deltamark.PinPlain, err
	}
}
