package access

import (
	"net/http"

	"github.com/quorate/quorate"
)

// Guard serves only requests whose sender has what they need. refuse writes the response
// to all others in the form of the endpoint's own errors. Requests of operators are
// logged.
func (c *Control) Guard(need Need, refuse func(http.ResponseWriter, *http.Request, error), next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, err := c.admit(r, need)
		switch {
		case err != nil:
			c.audit.refusal(r, from, err)
			if quorate.KindOf(err) == quorate.Unauthenticated {
				w.Header().Set("WWW-Authenticate", "Basic")
			}
			refuse(w, r, err)
		case need.administers():
			c.audit.change(w, r, from, next)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// Trusted serves every request and logs it. It is for a listener that only operators can
// reach.
func (c *Control) Trusted(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.audit.change(w, r, sender{}, next)
	})
}
