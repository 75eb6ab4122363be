package promql

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"

	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/util/annotations"
	apiv1 "github.com/prometheus/prometheus/web/api/v1"
)

// statusClientClosed is the status that upstream logs if the client has disconnected.
// It is nginx' code.
const statusClientClosed = 499

// serveNotOffered serves endpoints of Prometheus that this server does not support.
// Upstream's handlers would recommend a flag that does not exist here.
func (a *API) serveNotOffered(w http.ResponseWriter, r *http.Request) {
	http.Error(w, r.URL.Path+" is not supported by this server", http.StatusNotFound)
}

// respond sends data and warnings in Prometheus' response format.
func (a *API) respond(w http.ResponseWriter, data any, warnings annotations.Annotations) {
	a.write(w, http.StatusOK, &apiv1.Response{Status: "success", Data: data, Warnings: slices.Sorted(maps.Keys(warnings))})
}

// refuse sends an error in Prometheus' response format. The error's kind determines the
// status code and the error type.
func (a *API) refuse(w http.ResponseWriter, err error) {
	setRetryAfter(w.Header(), err)
	code, errorType := describe(err)
	a.write(w, code, &apiv1.Response{Status: "error", ErrorType: errorType, Error: err.Error()})
}

// describe returns the status code and the error type of an error.
func describe(err error) (code int, errorType string) {
	kind, named := kindOf(err)
	timeout, canceled := upstream.ErrQueryTimeout(""), upstream.ErrQueryCanceled("")
	switch {
	case named:
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout):
		return http.StatusServiceUnavailable, "timeout"
	case errors.Is(err, context.Canceled), errors.As(err, &canceled):
		return statusClientClosed, "canceled"
	}
	return statusOf(kind), errorTypeOf(kind)
}

func (a *API) write(w http.ResponseWriter, code int, body *apiv1.Response) {
	encoded, err := json.Marshal(body)
	if err != nil {
		a.config.Logger.Error("failed to encode response of the query API", "err", err)
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	w.Write(encoded)
}
