package promql

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/slowclient"
	"github.com/quorate/quorate/internal/tenant/fairqueue"
)

const (
	// listsAtOnce is the number of requests for series, labels, metadata or exemplars that are served at the same time.
	// Each holds unreserved memory, and perhaps streams from other nodes, until its client has the answer.
	listsAtOnce = 32
	// slightBytes is the memory of a text or a result up to which it is not counted. Its connection takes about as much.
	slightBytes = 64 << 10
)

// delivery is what an HTTP request keeps until its answer is written. Only the request's handler uses it.
// A nil delivery keeps nothing.
type delivery struct {
	active *activeQueries
	listed *activeQuery // or nil

	// unsent counts the unreserved memory of results whose clients do not have them yet.
	unsent *fairqueue.Queue
	result *fairqueue.Turn // in unsent, or nil
}

// deliveryOf returns the delivery of a context's request, or nil.
func deliveryOf(ctx context.Context) *delivery {
	if r, ok := requestOf(ctx); ok {
		return r.delivery
	}
	return nil
}

// claimOf returns the tenant of a context's request for a queue whose turns last until the answer is written.
func claimOf(ctx context.Context) fairqueue.Tenant {
	name, own := limitsOf(ctx)
	return fairqueue.Tenant{Name: name, Weight: own.Weight, Client: slowclient.Of(ctx)}
}

// hasRoom reports whether the results that clients have not read leave memory for another.
func (d *delivery) hasRoom(ctx context.Context) bool {
	if d == nil || d.unsent.Taken() < d.unsent.Most() {
		return true
	}
	turn, free := d.unsent.Try(claimOf(ctx))
	if free {
		turn.End()
	}
	return free
}

// awaitRoom waits until hasRoom would report true.
func (d *delivery) awaitRoom(ctx context.Context) error {
	defer hasWaited(ctx, time.Now())
	turn, err := d.unsent.Take(ctx, claimOf(ctx))
	if err != nil {
		return endedIn(ctx, "the queue behind unread answers")
	}
	turn.End()
	return nil
}

// keepResult counts the unreserved memory of the request's only result.
func (d *delivery) keepResult(ctx context.Context, bytes int) {
	if d == nil || bytes <= slightBytes {
		return
	}
	tenant := claimOf(ctx)
	tenant.Slots = bytes
	d.result = new(d.unsent.Force(tenant))
}

// keepListed makes a listed query stand for the request, in place of an earlier one.
func (d *delivery) keepListed(q *activeQuery) {
	if d.listed != nil {
		d.active.remove(d.listed)
	}
	d.listed = q
}

// listIfSlow lists a request that is no query, for as long as its client is slow.
func (d *delivery) listIfSlow(ctx context.Context, r *request, endpoint string) {
	if d.listed != nil {
		return
	}
	text := strings.TrimSpace(endpoint + " " + strings.Join(selectorsOf(r.parameters), " or "))
	now := time.Now()
	q := &activeQuery{text: text, start: now, end: now, since: now, cancel: func(error) {}, onlyIfSlow: true}
	q.belongTo(ctx, r)
	d.active.add(q)
	d.keepListed(q)
}

// end is called when the answer is written, or the client is gone.
func (d *delivery) end() {
	d.keepListed(nil)
	if d.result != nil {
		d.result.End()
	}
}

// Listed returns a handler for a tenant's reads that this API does not serve. A request whose client is slow shows
// among the queries, under the name of its endpoint, and can be cancelled.
func (a *API) Listed(endpoint string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, d := r.Context(), &delivery{active: a.active}
		defer d.end()
		req := &request{header: r.Header, parameters: r.URL.Query(), who: a.config.Who(ctx), address: r.RemoteAddr}
		names, err := a.config.Tenancy.ForRead(r)
		if err == nil {
			err = a.find(ctx, req, names, nil)
		}
		if err == nil { // otherwise next meets the same error
			d.listIfSlow(ctx, req, endpoint)
		}
		next.ServeHTTP(w, r)
	})
}

// inListTurn serves a list in its turn, which lasts until the answer is written.
func (a *API) inListTurn(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		turn, err := a.lists.Take(r.Context(), claimOf(r.Context()))
		if err != nil {
			a.refuse(w, endedIn(r.Context(), "the queue of lists"))
			return
		}
		defer turn.End()
		next(w, r)
	}
}
