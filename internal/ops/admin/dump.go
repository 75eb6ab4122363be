package admin

import (
	"net/http"
	"strconv"
	"time"

	"github.com/quorate/quorate/metasvc"
)

// dump returns the whole metadata. Their leader confirms them, unless ?unconfirmed=true
// requests this node's copy.
func (a *metaAPI) dump(r *http.Request) (*metasvc.Dump, error) {
	return a.client.Dump(r.Context(), r.FormValue("unconfirmed") != "true")
}

// showDump responds with the metadata as JSON.
func (a *metaAPI) showDump(r *http.Request) (any, error) { return a.dump(r) }

// serveDump responds with the metadata in the form that a restore reads. Errors are
// sent as JSON.
func (a *metaAPI) serveDump(w http.ResponseWriter, r *http.Request) {
	d, err := a.dump(r)
	if err != nil {
		respond(w, r, nil, err)
		return
	}
	encoded := d.Encode()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(encoded)))
	w.Header().Set("Last-Modified", time.UnixMilli(d.Taken).UTC().Format(http.TimeFormat))
	// The client may be gone by now, and nobody else needs the error.
	_, _ = w.Write(encoded)
}
