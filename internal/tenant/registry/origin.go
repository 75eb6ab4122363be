package registry

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// notesPerCommand limits the size of a command that records the origin of settings.
const notesPerCommand = 100

// setting is a stored value that a tenants file can give.
type setting struct {
	clusterstate.SettingID
	// text is the value as a file has it. For a limit, it is the name.
	text string
}

// owner is a record with settings: a tenant, a policy, or else the limits for all tenants.
type owner struct {
	tenant   *metasvc.Tenant
	policy   *metasvc.Policy
	settings []setting
	notes    []clusterstate.FileSetting
}

// owners returns the records for which wanted is true. It is called before they have their settings.
func (r Registry) owners(wanted func(owner) bool) (list []owner) {
	m := r.Client.Map()
	if m.Cluster == nil {
		return nil
	}
	if o := (owner{notes: m.Cluster.FromFile}); wanted(o) {
		o.settings = limitSettings(m.Cluster.Overrides)
		list = append(list, o)
	}
	for _, p := range m.Policies() {
		o := owner{policy: p, notes: p.FromFile}
		if !wanted(o) {
			continue
		}
		// The default policy of a lone node follows that node's settings, so it loses the notes that it has.
		if p.Name != metasvc.DefaultPolicyName || !r.IsLone() {
			o.settings = policySettings(p)
		}
		list = append(list, o)
	}
	for _, t := range r.Client.Tenants() {
		if o := (owner{tenant: &t, notes: t.FromFile}); t.Deleted == 0 && wanted(o) {
			o.settings = tenantSettings(&t, m)
			list = append(list, o)
		}
	}
	return list
}

func limitSettings(overrides []metasvc.Override) (list []setting) {
	for _, o := range overrides {
		list = append(list, setting{clusterstate.LimitSetting(o), o.Name})
	}
	return list
}

func policySettings(p *metasvc.Policy) (list []setting) {
	values := BucketsOf(p.PolicySpec).Values()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		id := clusterstate.SettingOf(key, values[key])
		if key == clusterstate.KeyRetention {
			id = clusterstate.RetentionSetting(p.Retention)
		}
		list = append(list, setting{id, values[key]})
	}
	return list
}

// tenantSettings leaves out the values that a tenant has anyway.
func tenantSettings(t *metasvc.Tenant, m *metasvc.Map) (list []setting) {
	if p := m.Policy(t.Placements[len(t.Placements)-1].Policy); p != nil && p.Name != metasvc.DefaultPolicyName {
		list = append(list, setting{clusterstate.PolicySetting(p), p.Name})
	}
	if t.Retention != 0 {
		list = append(list, setting{clusterstate.RetentionSetting(t.Retention), model.Duration(t.Retention).String()})
	}
	for _, f := range t.RetentionFilters {
		list = append(list, setting{clusterstate.FilterSetting(f), f.String()})
	}
	return append(list, limitSettings(t.Overrides)...)
}

// Of returns what a file says of a tenant, and the name by which it calls the tenant. That may be an earlier one.
func (f File) Of(t *metasvc.Tenant) (name string, entry Tenant) {
	for name := range t.Names() {
		if entry, there := f.Tenants[name]; there {
			return name, entry
		}
	}
	return t.Name, Tenant{}
}

// keysOf returns the keys that a file has for a record.
func (f File) keysOf(o owner) map[string]bool {
	switch {
	case o.tenant != nil:
		_, t := f.Of(o.tenant)
		return map[string]bool{
			clusterstate.KeyPolicy: t.Policy != "", clusterstate.KeyRetention: t.Retention != "",
			clusterstate.KeyFilters: t.Filters != nil, clusterstate.KeyLimits: t.Limits != nil,
		}
	case o.policy != nil:
		keys := make(map[string]bool)
		for key := range f.Policies[o.policy.Name] {
			keys[key] = true
		}
		return keys
	}
	return map[string]bool{clusterstate.KeyLimits: f.Limits != nil}
}

// noteOrigins records which settings are those of a file, and which have left it. before is the map from
// before the file was applied.
func (r Registry) noteOrigins(ctx context.Context, f File, before *metasvc.Map) error {
	if r.Client.Map().Format() < clusterstate.GraceFormat {
		return nil
	}
	var changes []clusterstate.FileSettings
	concerned := func(o owner) bool {
		return len(o.notes) > 0 || slices.Contains(slices.Collect(maps.Values(f.keysOf(o))), true)
	}
	for _, o := range r.owners(concerned) {
		if notes := o.notesUnder(f, before); !slices.Equal(notes, o.notes) {
			changes = append(changes, o.change(notes))
		}
	}
	return r.store(ctx, changes)
}

func (r Registry) store(ctx context.Context, changes []clusterstate.FileSettings) error {
	for some := range slices.Chunk(changes, notesPerCommand) {
		if err := r.Client.NoteFileSettings(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

func (o owner) change(notes []clusterstate.FileSetting) clusterstate.FileSettings {
	change := clusterstate.FileSettings{Was: o.notes, Settings: notes}
	if o.tenant != nil {
		change.Tenant = o.tenant.ID
	}
	if o.policy != nil {
		change.Policy = o.policy.ID
	}
	return change
}

func (o owner) noteOf(s setting) (note clusterstate.FileSetting, found bool) {
	for _, note := range o.notes {
		if note.SettingID == s.SettingID {
			return note, true
		}
	}
	return clusterstate.FileSetting{SettingID: s.SettingID}, false
}

// notesUnder returns the notes that a record needs once a file is applied.
func (o owner) notesUnder(f File, before *metasvc.Map) (notes []clusterstate.FileSetting) {
	keys := f.keysOf(o)
	for _, s := range o.settings {
		note, known := o.noteOf(s)
		note.Left = !keys[s.Key]
		switch {
		case note.Left && !known: // a command has set it
			continue
		case note.Left && note.Before == s.text: // the file had changed nothing
			continue
		case !known && o.policy != nil:
			note.Before = o.valueWithoutFile(s, before)
		}
		notes = append(notes, note)
	}
	return notes
}

// valueWithoutFile returns the value that a policy had before the file set it, or "" if that is unknown. It
// is unknown if the policy had the file's value already, as after an upgrade, unless that is the usual one.
func (o owner) valueWithoutFile(s setting, before *metasvc.Map) string {
	for _, note := range o.notes {
		if note.Key == s.Key {
			return note.Before
		}
	}
	usual := metasvc.DefaultPolicy()
	if p := before.PolicyNamed(metasvc.DefaultPolicyName); p != nil && p.ID != o.policy.ID {
		usual = p.PolicySpec
	}
	value := BucketsOf(usual).Values()[s.Key]
	earlier := before.Policy(o.policy.ID)
	if earlier == nil {
		return value
	}
	if was := BucketsOf(earlier.PolicySpec).Values()[s.Key]; was != s.text || was == value {
		return was
	}
	return ""
}
