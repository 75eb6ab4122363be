package admin

import (
	"net/http"
	"strconv"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/problems"
)

// usualEvents is the number of events in an answer, unless the request names another one.
const usualEvents = 50

func (a *API) problems(r *http.Request) (any, error) {
	found, err := a.watcher.latest(r.Context())
	if err != nil {
		return nil, err
	}
	if scope, limited := scopeOf(r.Context()); limited {
		return problems.ForTenants(found, scope.Covers), nil
	}
	return problems.ForOperators(found), nil
}

func (a *API) events(r *http.Request) (any, error) {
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
	if _, err := a.watcher.latest(r.Context()); err != nil {
		return nil, err
	}
	return append([]problems.Event{}, a.watcher.memory.Events(limit, wanted)...), nil
}
