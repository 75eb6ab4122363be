package admin

import (
	"context"
	"net/http"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/registry"
)

// leftoverAPI lists, keeps and removes the settings that have left the tenants file.
type leftoverAPI struct{ tenancy registry.Registry }

// serve returns an endpoint that does something with the selected leftovers, and answers with their list.
func (a leftoverAPI) serve(do func(context.Context, registry.Whose) error) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		whose, err := a.whose(r)
		if err != nil {
			return nil, err
		}
		list := append([]registry.Leftover{}, a.tenancy.Leftovers(whose)...)
		return list, do(r.Context(), whose)
	}
}

func (a leftoverAPI) whose(r *http.Request) (whose registry.Whose, _ error) {
	name, value, err := onlyParameter(r, "tenant", "policy")
	if err != nil {
		return whose, err
	}
	if err := a.tenancy.Client.ConfirmMap(r.Context()); err != nil {
		return whose, err
	}
	switch name {
	case "tenant":
		t, err := a.tenancy.Find(r.Context(), value)
		return registry.Whose{Tenant: t.ID}, err
	case "policy":
		p, err := a.tenancy.Policy(value)
		if err != nil {
			return whose, err
		}
		whose.Policy = p.ID
	}
	return whose, nil
}

// onlyParameter returns the parameter of a request that may have one of some names, or none. It rejects
// all others, so that neither a misspelt name nor a guessed dry_run widens a change.
func onlyParameter(r *http.Request, names ...string) (name, value string, _ error) {
	if err := r.ParseForm(); err != nil {
		return "", "", quorate.Errorf(quorate.Invalid, "%w", err)
	}
	if len(r.Form) == 0 {
		return "", "", nil
	}
	for _, name := range names {
		if values := r.Form[name]; len(r.Form) == 1 && len(values) == 1 && values[0] != "" {
			return name, values[0], nil
		}
	}
	return "", "", quorate.Errorf(quorate.Invalid, "the parameters are %q: give only one of %s, with a value", r.Form.Encode(), strings.Join(names, ", "))
}
