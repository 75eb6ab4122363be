package admin

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/eraser"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// ChangedTenant is a tenant after a change.
type ChangedTenant struct {
	Tenant

	// From is the time of the first sample to which the change applies, if it moved the
	// tenant.
	From string `json:"from,omitempty"`
	// Already means that the tenant was so before, and nothing has changed.
	Already bool `json:"already,omitempty"`
}

func (a *tenantAPI) createTenant(r *http.Request) (any, error) {
	name := r.FormValue("tenant")
	if err := a.tenancy.Create(r.Context(), name, r.FormValue("policy")); err != nil {
		return nil, err
	}
	return a.changed(r, name, false)
}

// changed responds with a tenant after its change.
func (a *tenantAPI) changed(r *http.Request, name string, already bool) (ChangedTenant, error) {
	t, err := a.tenancy.Find(r.Context(), name)
	if err != nil {
		return ChangedTenant{}, err
	}
	return ChangedTenant{Tenant: a.listTenant(a.client.Map(), t), Already: already}, nil
}

func (a *tenantAPI) deleteTenant(r *http.Request) (any, error) {
	return a.changeTenant(r, func(t clusterstate.Tenant) (already bool, err error) {
		if name := r.FormValue("tenant"); name != t.Name { // whoever wants to free an old name must not lose the tenant
			return false, quorate.Errorf(quorate.Invalid, "%q is an earlier name of tenant %q: delete the tenant by its current name", name, t.Name)
		}
		return t.Deleted != 0, a.client.HideTenant(r.Context(), t.ID)
	})
}

func (a *tenantAPI) recoverTenant(r *http.Request) (any, error) {
	return a.changeTenant(r, func(t clusterstate.Tenant) (already bool, err error) {
		return t.Deleted == 0, a.client.RecoverTenant(r.Context(), t.ID)
	})
}

// cleanTombstones erases a tenant's deleted samples, and responds with the copies that remain.
func (a *tenantAPI) cleanTombstones(r *http.Request) (any, error) {
	t, err := a.tenancy.Find(r.Context(), r.FormValue("tenant"))
	if err != nil {
		return nil, err
	}
	copies, err := a.eraser.Erase(r.Context(), t.ID)
	return append([]eraser.Copy{}, copies...), err
}

func (a *tenantAPI) renameTenant(r *http.Request) (any, error) {
	return a.changeTenant(r, func(t clusterstate.Tenant) (already bool, err error) {
		to := r.FormValue("to")
		return t.Name == to, a.tenancy.Rename(r.Context(), t.ID, to)
	})
}

// dropAlias frees an earlier name of a tenant, and responds with the tenant.
func (a *tenantAPI) dropAlias(r *http.Request) (any, error) {
	if err := a.client.ConfirmMap(r.Context()); err != nil {
		return nil, err
	}
	name := r.FormValue("tenant")
	t, err := a.tenancy.Find(r.Context(), name)
	if err != nil {
		return nil, err
	}
	if t.Name == name {
		return nil, quorate.Errorf(quorate.Invalid, "%q is the current name of a tenant, not an earlier one", name)
	}
	if err := a.client.DropAlias(r.Context(), t.ID, name); err != nil {
		return nil, err
	}
	return a.changed(r, t.Name, false)
}

// changeTenant changes the tenant that a request names, and responds with it. change
// reports whether the tenant was already so.
func (a *tenantAPI) changeTenant(r *http.Request, change func(clusterstate.Tenant) (already bool, err error)) (ChangedTenant, error) {
	if err := a.client.ConfirmMap(r.Context()); err != nil { // an old map would say "already" of what another node has just undone
		return ChangedTenant{}, err
	}
	name := r.FormValue("tenant")
	t, err := a.tenancy.Find(r.Context(), name)
	if err != nil {
		return ChangedTenant{}, err
	}
	already, err := change(t)
	if err != nil {
		return ChangedTenant{}, err
	}
	return a.changed(r, name, already)
}

// moveTenant places a tenant's later samples under another policy.
func (a *tenantAPI) moveTenant(r *http.Request) (any, error) {
	if r.FormValue("policy") == "" {
		return nil, quorate.Errorf(quorate.Invalid, "the parameter policy is missing")
	}
	policy, err := a.tenancy.Policy(r.FormValue("policy"))
	if err != nil {
		return nil, err
	}
	var from int64
	var tenant clusterstate.Tenant
	moved, err := a.changeTenant(r, func(t clusterstate.Tenant) (already bool, err error) {
		tenant = t
		from, err = a.client.MoveTenant(r.Context(), t.ID, policy.ID)
		return t.Placements[len(t.Placements)-1].Policy == policy.ID, err
	})
	if err != nil {
		return nil, err
	}
	moved.From = placedFrom(from)
	return warned{moved, a.tenantsFile.keptOf(tenant, func(t registry.Tenant) bool { return t.Policy != "" })}, nil
}

// placedFrom returns the start of a placement.
func placedFrom(t int64) string {
	if t == math.MinInt64 {
		return "the beginning"
	}
	return quorate.FormatTime(t)
}

// Limit is one limit of a tenant.
type Limit struct {
	Name string `json:"name"`
	// Value is the limit in JSON.
	Value json.RawMessage `json:"value"`
	// Of is "tenant" for the tenant's own limit, and "all" for one of all tenants.
	Of string `json:"of"`
}

// The values of Limit.Of.
const (
	ofAll    = "all"
	ofTenant = "tenant"
)

// listLimits lists a tenant's own limits, and those of all tenants that it has not
// replaced.
func listLimits(m *clusterstate.Map, own []clusterstate.Override) []Limit {
	list := []Limit{}
	for _, o := range own {
		list = append(list, Limit{o.Name, json.RawMessage(o.Value), ofTenant})
	}
	if m.Cluster != nil {
		for _, o := range m.Cluster.Overrides {
			if !slices.ContainsFunc(own, func(mine clusterstate.Override) bool { return mine.Name == o.Name }) {
				list = append(list, Limit{o.Name, json.RawMessage(o.Value), ofAll})
			}
		}
	}
	slices.SortFunc(list, func(a, b Limit) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// tenantLimits lists the limits of a tenant, or those of all tenants.
func (a *tenantAPI) tenantLimits(r *http.Request) (any, error) {
	return a.limitsOf(r, func(ofFile []limits.Override) bool { return len(ofFile) > 0 })
}

// limitsOf is tenantLimits. It warns of the tenants file if concerns is true for the limits there.
func (a *tenantAPI) limitsOf(r *http.Request, concerns func(ofFile []limits.Override) bool) (any, error) {
	name := r.FormValue("tenant")
	if name == "" {
		m, warnings := a.client.Map(), a.tenantsFile.kept(func(f registry.File) bool { return f.Complete || concerns(f.Limits) })
		return warnedLimits(listLimits(m, nil), warnings), nil
	}
	t, err := a.tenancy.Find(r.Context(), name)
	if err != nil {
		return nil, err
	}
	warnings := a.tenantsFile.keptOf(t, func(t registry.Tenant) bool { return concerns(t.Limits) })
	return warnedLimits(listLimits(a.client.Map(), t.Overrides), warnings), nil
}

// warnedLimits returns limits with some warnings, and those about their patterns.
func warnedLimits(list []Limit, warnings []string) warned {
	overrides := make([]limits.Override, len(list))
	for i, l := range list {
		overrides[i] = limits.Override{Name: l.Name, Value: string(l.Value)}
	}
	return warned{list, append(warnings, limits.PatternWarnings(overrides)...)}
}

// setLimits changes limits of a tenant, or of all tenants, and lists them. Each parameter
// limit is name=value; an empty value removes the limit.
func (a *tenantAPI) setLimits(r *http.Request) (any, error) {
	if err := r.ParseForm(); err != nil {
		return nil, quorate.Errorf(quorate.Invalid, "%w", err)
	}
	var changes []limits.Override
	isGiven := func(name string) bool {
		return slices.ContainsFunc(changes, func(o limits.Override) bool { return o.Name == name })
	}
	for _, text := range r.Form["limit"] {
		name, value, found := strings.Cut(text, "=")
		if !found {
			return nil, quorate.Errorf(quorate.Invalid, "%q is not name=value, as in ingestion_rate=100000", text)
		}
		if name == limits.Retention {
			return nil, quorate.Errorf(quorate.Invalid, "%s: set the tenant's retention, or that of its policy", name)
		}
		o, err := limits.Parse(name, value)
		if err != nil {
			return nil, err
		}
		if isGiven(name) {
			return nil, quorate.Errorf(quorate.Invalid, "%s is given twice", name)
		}
		changes = append(changes, o)
	}
	if len(changes) == 0 {
		return nil, quorate.Errorf(quorate.Invalid, "no limit is given, as in limit=ingestion_rate=100000")
	}
	name := r.FormValue("tenant")
	if (name == "") != (r.FormValue("all") == "true") {
		return nil, quorate.Errorf(quorate.Invalid, "name either a tenant, or all=true for all tenants")
	}
	if err := a.tenancy.SetLimits(r.Context(), name, changes); err != nil {
		return nil, err
	}
	return a.limitsOf(r, func(ofFile []limits.Override) bool {
		return slices.ContainsFunc(ofFile, func(o limits.Override) bool { return isGiven(o.Name) })
	})
}

// tenantsFile returns the path of the file in whose state the tenants are kept, or "".
type tenantsFile func() string

// kept warns of a change that the tenants file will undo. has reports whether the file says
// anything of what is changed. The errors of the file are reported where it is applied.
func (tf tenantsFile) kept(has func(registry.File) bool) []string {
	path := tf()
	if path == "" {
		return nil
	}
	file, err := registry.ReadFile(path)
	if err != nil || !has(file) {
		return nil
	}
	why := "has this, too"
	if file.Complete {
		why = "has complete: true"
	}
	return []string{fmt.Sprintf("the tenants file %s %s, and is applied again every %v: change it there", path, why, registry.FollowEvery)}
}

// keptOf is kept for a tenant, which the file may call by an earlier name.
func (tf tenantsFile) keptOf(t clusterstate.Tenant, has func(registry.Tenant) bool) []string {
	return tf.kept(func(f registry.File) bool {
		_, entry := f.Of(&t)
		return f.Complete || has(entry)
	})
}
