package admin

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/reader"
	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/metasvc"
)

// GraceEnd is the end of the grace of some tenants, or its preview.
type GraceEnd struct {
	Tenants []string `json:"tenants"`
	// Hidden is what they lose, by their names. Only a preview has it, as far as it can be counted.
	Hidden map[string]*cardinality.Cost `json:"hidden,omitempty"`
}

// tenantsWithGrace returns the tenants that a request names. It rejects unknown parameters, so that a
// guessed dry_run deletes nothing.
func (a *retentionAPI) tenantsWithGrace(r *http.Request) (tenants []metasvc.Tenant, _ error) {
	if err := r.ParseForm(); err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "%w", err)
	}
	for name, values := range r.Form {
		known := name == "tenant" && values[0] != "" || name == "all_tenants" && values[0] == "true"
		if !known || len(values) > 1 || len(r.Form) > 1 {
			return nil, quorate.Errorf(quorate.Invalid, "the parameters are %q: give only tenant=NAME, or only all_tenants=true", r.Form.Encode())
		}
	}
	if r.Form.Has("all_tenants") {
		if err := a.client.ConfirmMap(r.Context()); err != nil {
			return nil, err
		}
		tenants = a.client.Tenants() // also deleted ones, whose filters keep days while they can be recovered
	} else {
		t, err := a.find(r.Context(), r.Form.Get("tenant"))
		if err != nil {
			return nil, err
		}
		tenants = append(tenants, t)
	}
	if tenants = slices.DeleteFunc(tenants, func(t metasvc.Tenant) bool { return !t.HasGrace() }); len(tenants) == 0 {
		return nil, quorate.Errorf(quorate.Invalid, "there is no grace to end: only a tenant that has or had retention filters has one")
	}
	return tenants, nil
}

func (a *retentionAPI) previewGraceEnd(r *http.Request) (any, error) {
	tenants, err := a.tenantsWithGrace(r)
	if err != nil {
		return nil, err
	}
	end := GraceEnd{Hidden: make(map[string]*cardinality.Cost)}
	var warnings []string
	for _, t := range tenants {
		count := costCounter{reader: a.reader, tenant: t.ID}
		if hidden, err := count.total(r.Context(), reader.CostQuestion{HiddenBy: &t}); err != nil {
			warnings = append(warnings, fmt.Sprintf("tenant %q: %v", t.Name, err))
		} else {
			end.Hidden[t.Name] = hidden
		}
		end.Tenants, warnings = append(end.Tenants, t.Name), append(warnings, count.warnings...)
	}
	return warned{end, warnings}, nil
}

func (a *retentionAPI) endGrace(r *http.Request) (any, error) {
	tenants, err := a.tenantsWithGrace(r)
	if err != nil {
		return nil, err
	}
	var end GraceEnd
	for i, t := range tenants {
		if err := a.client.EndGrace(r.Context(), t.ID); err != nil {
			return nil, fmt.Errorf("the grace of %d of %d tenants has ended: %w", i, len(tenants), err)
		}
		end.Tenants = append(end.Tenants, t.Name)
	}
	return end, nil
}
