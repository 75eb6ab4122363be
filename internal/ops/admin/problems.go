package admin

import (
	"net/http"
	"strconv"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/problems"
)

// usualEvents is the number of events in an answer, unless the request names another one.
const usualEvents = 50

func (w *watcher) problems(r *http.Request) (any, error) {
	found, err := w.latest(r.Context())
	if err != nil {
		return nil, err
	}
	if scope, limited := scopeOf(r.Context()); limited {
		return problems.ForTenants(found, scope.Covers), nil
	}
	return problems.ForOperators(found), nil
}

func (w *watcher) events(r *http.Request) (any, error) {
	limit := usualEvents
	if text := r.FormValue("limit"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 {
			return nil, quorate.Errorf(quorate.Invalid, "limit %q is not a positive number", text)
		}
	}
	var wanted func(problems.Event) bool
	if scope, limited := scopeOf(r.Context()); limited {
		wanted = func(e problems.Event) bool { return e.TenantID != 0 && scope.Covers(e.TenantID) }
	}
	if _, err := w.latest(r.Context()); err != nil {
		return nil, err
	}
	return append([]problems.Event{}, w.memory.Events(limit, wanted)...), nil
}
