package admin

import (
	"context"
	"net/http"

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
	name, err := soleParameter(r)
	if err != nil {
		return whose, err
	}
	if err := a.tenancy.Client.ConfirmMap(r.Context()); err != nil {
		return whose, err
	}
	switch name {
	case "tenant":
		t, err := a.tenancy.Find(r.Context(), r.FormValue("tenant"))
		return registry.Whose{Tenant: t.ID}, err
	case "policy":
		p, err := a.tenancy.Policy(r.FormValue("policy"))
		if err != nil {
			return whose, err
		}
		whose.Policy = p.ID
	}
	return whose, nil
}
