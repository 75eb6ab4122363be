package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Leftover is a setting that came from the tenants file, has left it, and is still in force.
type Leftover struct {
	// Tenant or Policy names its owner. Both are empty in a limit for all tenants.
	Tenant string `json:"tenant,omitempty"`
	Policy string `json:"policy,omitempty"`
	// Key is its key in the file. Value is the value, one retention filter, or the name of one limit.
	Key   string `json:"key"`
	Value string `json:"value"`
	// Before is the value that a policy had without the file, if that is known.
	Before string `json:"before,omitempty"`
}

// String returns the setting as a file had it, such as "tenants.acme.retention: 3d".
func (l Leftover) String() string {
	switch {
	case l.Tenant != "":
		return fmt.Sprintf("tenants.%s.%s: %s", l.Tenant, l.Key, l.Value)
	case l.Policy != "":
		return fmt.Sprintf("policies.%s.%s: %s", l.Policy, l.Key, l.Value)
	}
	return fmt.Sprintf("%s: %s", l.Key, l.Value)
}

// IsRetention reports whether the setting decides for how long samples are kept.
func (l Leftover) IsRetention() bool {
	return l.Key == clusterstate.KeyRetention || l.Key == clusterstate.KeyFilters
}

// Whose selects the leftovers of one tenant or of one policy. The zero value selects all.
type Whose struct {
	Tenant quorate.TenantID
	Policy quorate.PolicyID
}

func (w Whose) selects(o owner) bool {
	switch {
	case !slices.ContainsFunc(o.notes, isLeft):
		return false
	case o.tenant != nil && o.tenant.ID == w.Tenant, o.policy != nil && o.policy.ID == w.Policy:
		return true
	}
	return w == Whose{}
}

func isLeft(note clusterstate.FileSetting) bool { return note.Left }

func (o owner) hasLeft(id clusterstate.SettingID) bool {
	note, _ := o.noteOf(setting{SettingID: id})
	return note.Left
}

func (o owner) leftovers() (list []Leftover) {
	for _, s := range o.settings {
		note, _ := o.noteOf(s)
		if !note.Left {
			continue
		}
		l := Leftover{Key: s.Key, Value: s.text, Before: note.Before}
		if o.tenant != nil {
			l.Tenant = o.tenant.Name
		}
		if o.policy != nil {
			l.Policy = o.policy.Name
		}
		list = append(list, l)
	}
	return list
}

// Leftovers lists the settings that have left the tenants file.
func (r Registry) Leftovers(whose Whose) (list []Leftover) {
	for _, o := range r.owners(whose.selects) {
		list = append(list, o.leftovers()...)
	}
	return list
}

// KeepLeftovers makes leftovers settings like those that commands have set.
func (r Registry) KeepLeftovers(ctx context.Context, whose Whose) error {
	var changes []clusterstate.FileSettings
	for _, o := range r.owners(whose.selects) {
		changes = append(changes, o.change(slices.DeleteFunc(slices.Clone(o.notes), isLeft)))
	}
	if err := r.store(ctx, changes); err != nil {
		return err
	}
	if left := r.Leftovers(whose); len(left) > 0 {
		return quorate.Errorf(quorate.Unavailable, "the tenants file was changed meanwhile, so %v is not kept yet; try again", left[0])
	}
	return nil
}

// RemoveLeftovers resets leftovers: a policy gets its earlier value, and a tenant the usual one. After
// an error, it goes on with the others.
func (r Registry) RemoveLeftovers(ctx context.Context, whose Whose) error {
	f := File{Policies: make(map[string]map[string]string), Tenants: make(map[string]Tenant)}
	var errs []error
	for _, o := range r.owners(whose.selects) {
		switch {
		case o.tenant != nil:
			f.Tenants[o.tenant.Name] = o.tenantWithoutLeftovers()
		case o.policy != nil:
			f.Policies[o.policy.Name] = make(map[string]string)
			for _, l := range o.leftovers() {
				if l.Before == "" {
					errs = append(errs, quorate.Errorf(quorate.Invalid, "%v stays, because its earlier value is unknown: keep it, or set another with quorate ctl policies alter", l))
					continue
				}
				f.Policies[l.Policy][l.Key] = l.Before
			}
		default:
			f.Limits = o.limitsWithoutLeftovers(r.Client.Map().Cluster.Overrides)
		}
	}
	_, _, err := r.Reconcile(ctx, f)
	return errors.Join(append(errs, err, r.forgetRemoved(ctx, whose))...)
}

// forgetRemoved drops the notes of settings that no longer exist. A command that sets the same value again
// would otherwise make it a leftover.
func (r Registry) forgetRemoved(ctx context.Context, whose Whose) error {
	var changes []clusterstate.FileSettings
	for _, o := range r.owners(whose.selects) {
		removed := func(note clusterstate.FileSetting) bool {
			return !slices.ContainsFunc(o.settings, func(s setting) bool { return s.SettingID == note.SettingID })
		}
		changes = append(changes, o.change(slices.DeleteFunc(slices.Clone(o.notes), removed)))
	}
	return r.store(ctx, changes)
}

// tenantWithoutLeftovers returns the entry of a file that removes a tenant's leftovers, and changes nothing else.
func (o owner) tenantWithoutLeftovers() (entry Tenant) {
	for _, l := range o.leftovers() {
		switch l.Key {
		case clusterstate.KeyPolicy:
			entry.Policy = metasvc.DefaultPolicyName
		case clusterstate.KeyRetention:
			entry.Retention = policysRetention
		case clusterstate.KeyFilters:
			entry.Filters = []Filter{}
		case clusterstate.KeyLimits:
			entry.Limits = o.limitsWithoutLeftovers(o.tenant.Overrides)
		}
	}
	for _, f := range o.tenant.RetentionFilters {
		if entry.Filters != nil && !o.hasLeft(clusterstate.FilterSetting(f)) {
			entry.Filters = append(entry.Filters, Filter{Filter: f})
		}
	}
	return entry
}

func (o owner) limitsWithoutLeftovers(stored []metasvc.Override) []limits.Override {
	list := []limits.Override{}
	for _, limit := range stored {
		if !o.hasLeft(clusterstate.LimitSetting(limit)) {
			list = append(list, limits.Override(limit))
		}
	}
	return list
}

// policysRetention is the retention of a tenant that has none of its own.
const policysRetention = "0s"

// Completed returns a complete file with the values that it implies. A tenant has the usual value of each
// key that the file lacks. A policy gets back the values that it had before the file set them. But its
// retention is never shortened that way, since the policy may have left the file while its days stay.
func (r Registry) Completed(f File) File {
	if !f.Complete {
		return f
	}
	if f.Limits == nil {
		f.Limits = []limits.Override{}
	}
	f.Policies, f.Tenants = maps.Clone(f.Policies), maps.Clone(f.Tenants)
	for _, t := range r.Client.Tenants() {
		if name, entry := f.Of(&t); t.Deleted == 0 {
			f.Tenants[name] = entry.completed()
		}
	}
	for _, o := range r.owners(func(o owner) bool { return o.policy != nil }) {
		if values := o.earlierValues(f.Policies[o.policy.Name]); len(values) > 0 {
			f.Policies[o.policy.Name] = values
		}
	}
	return f
}

func (t Tenant) completed() Tenant {
	t.Policy, t.Retention = cmp.Or(t.Policy, metasvc.DefaultPolicyName), cmp.Or(t.Retention, policysRetention)
	if t.Filters == nil {
		t.Filters = []Filter{}
	}
	if t.Limits == nil {
		t.Limits = []limits.Override{}
	}
	return t
}

// earlierValues returns the written values of a policy, with the earlier values of those that have left the file.
func (o owner) earlierValues(written map[string]string) map[string]string {
	values := make(map[string]string)
	for _, s := range o.settings {
		note, _ := o.noteOf(s)
		if note.Before == "" || note.Before == s.text {
			continue
		}
		if before, _ := config.ParseDuration(note.Before); s.Key == clusterstate.KeyRetention && before < o.policy.Retention {
			continue
		}
		values[s.Key] = note.Before
	}
	maps.Copy(values, written)
	return values
}
