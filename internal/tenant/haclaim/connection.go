package haclaim

import (
	"context"
	"net/http"
	"strings"
)

// Connection identifies the client connection of a request. Two servers whose requests have the same
// one send through a relay. The zero value stands for a client that is not taken for a relay.
type Connection struct {
	// Address is the remote address, with its port.
	Address string
	// Client tells the clients of a load balancer apart, since they share its connections.
	Client string
}

type requestKey struct{}

// WithConnection makes the connection of each request available to ConnectionOf. It leaves out
// Prometheus: two servers on one connection are then behind a load balancer, and have their own queues.
func WithConnection(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.UserAgent(), "Prometheus/") {
			r = r.WithContext(context.WithValue(r.Context(), requestKey{}, r))
		}
		next.ServeHTTP(w, r)
	})
}

// ConnectionOf returns the connection of the request that a context belongs to.
func ConnectionOf(ctx context.Context) Connection {
	r, ok := ctx.Value(requestKey{}).(*http.Request)
	if !ok {
		return Connection{}
	}
	return Connection{Address: r.RemoteAddr, Client: r.Header.Get("X-Forwarded-For")}
}
