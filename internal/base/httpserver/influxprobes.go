package httpserver

import (
	"fmt"
	"net/http"
)

// The probes of InfluxDB, which its senders ask before they write, often without credentials.
const (
	influxPing   = "/ping"
	influxHealth = "/health"
)

// influxVersion is the version of InfluxDB that has both of the write APIs. Some clients fail
// without a version.
const influxVersion = "1.8.0"

// serveInfluxProbe answers /ping like /-/healthy, and /health like /-/ready.
func (s *Server) serveInfluxProbe(w http.ResponseWriter, r *http.Request, path string) {
	w.Header().Set("X-Influxdb-Version", influxVersion)
	w.Header().Set("Content-Type", "application/json")
	const health = `{"name":"quorate","message":%q,"status":%q,"checks":[],"version":%q}` + "\n"
	switch verbose := r.URL.Query().Get("verbose"); {
	case path == influxPing && (verbose == "" || verbose == "0" || verbose == "false"):
		w.WriteHeader(http.StatusNoContent)
	case path == influxPing:
		fmt.Fprintf(w, `{"version":%q}`+"\n", influxVersion)
	case s.config.Ready() != nil:
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprintf(w, health, "not ready", "fail", influxVersion)
	default:
		fmt.Fprintf(w, health, "ready for writes", "pass", influxVersion)
	}
}
