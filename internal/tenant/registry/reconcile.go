package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/retention"
	"github.com/quorate/quorate/metasvc"
)

// Reconcile brings the cluster into the state of a file. It returns what it has changed.
// A file that contradicts the cluster is rejected and changes nothing. After another error it goes on
// with the rest, and the error joins all of them. A withheld retention is such an error.
func (r Registry) Reconcile(ctx context.Context, f File) (changed []string, rejected bool, err error) {
	if err := r.check(ctx, f); err != nil {
		return nil, true, err
	}
	if f.hasDoubtfulPolicy() { // an old map may lack the policy, which Withhold would take for a new one
		if err := r.Client.ConfirmMap(ctx); err != nil {
			return nil, false, err
		}
	}
	safe, failed := r.Withhold(f)
	r.compare(ctx, safe, f, func(what string, change func() error) {
		if err := change(); err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", what, err))
			return
		}
		changed = append(changed, what)
	})
	return changed, false, errors.Join(failed...)
}

// Awaits reports whether a file has changes that are not made yet. A file that contradicts the
// cluster has none.
func (r Registry) Awaits(ctx context.Context, f File) (missing bool) {
	if r.check(ctx, f) == nil {
		safe, _ := r.Withhold(f)
		r.compare(ctx, safe, f, func(string, func() error) { missing = true })
	}
	return missing
}

// compare calls do with each change that a file asks for. whole also has what is withheld from it.
// Policies are shortened last, because their days would be dropped before a filter keeps them.
func (r Registry) compare(ctx context.Context, f, whole File, do func(what string, change func() error)) {
	var shortened []string
	for _, name := range slices.Sorted(maps.Keys(f.Policies)) {
		values := f.Policies[name]
		there := r.Client.Map().PolicyNamed(name)
		if there == nil {
			do(fmt.Sprintf("create policy %q", name), func() error { return r.CreatePolicy(ctx, name, values) })
		} else if wanted, err := altered(there.PolicySpec, values); err == nil && wanted.Retention < there.Retention {
			shortened = append(shortened, name)
		} else if err != nil || !wanted.Equal(there.PolicySpec) {
			do(fmt.Sprintf("alter policy %q", name), func() error { return r.AlterPolicy(ctx, name, values) })
		}
	}
	if cluster := r.Client.Map().Cluster; f.Limits != nil && cluster != nil && !same(cluster.Overrides, f.Limits) {
		do("set the limits for all tenants", func() error { return r.SetLimits(ctx, "", f.Limits, true) })
	}
	for _, name := range slices.Sorted(maps.Keys(f.Tenants)) {
		r.reconcileTenant(ctx, name, f.Tenants[name], do)
	}
	for _, name := range shortened {
		do(fmt.Sprintf("alter policy %q", name), func() error {
			if r.PendingFilters(whole)[name] > 0 {
				return quorate.Errorf(quorate.Invalid, "its retention is not shortened until the retention filters of its tenants are applied")
			}
			return r.AlterPolicyByFile(ctx, name, f.Policies[name])
		})
	}
}

// check returns an error if the file names a policy that nobody has created, or a tenant by
// two of its names.
func (r Registry) check(ctx context.Context, f File) error {
	var errs []error
	names := make(map[quorate.TenantID]string)
	for _, name := range slices.Sorted(maps.Keys(f.Tenants)) {
		if policy := f.Tenants[name].Policy; policy != "" && f.Policies[policy] == nil {
			if _, err := r.Policy(policy); err != nil {
				errs = append(errs, fmt.Errorf("tenants.%s: %w", name, err))
			}
		}
		t, err := r.Find(ctx, name)
		if err != nil {
			continue // it is created later
		}
		if other, twice := names[t.ID]; twice {
			errs = append(errs, quorate.Errorf(quorate.Invalid, "tenants.%s and tenants.%s are one tenant, whose name is %q", other, name, t.Name))
		}
		names[t.ID] = name
	}
	return errors.Join(errs...)
}

func (r Registry) reconcileTenant(ctx context.Context, name string, want Tenant, do func(string, func() error)) {
	t, err := r.Find(ctx, name)
	if quorate.KindOf(err) == quorate.NotFound {
		do(fmt.Sprintf("create tenant %q", name), func() error {
			if err := r.Create(ctx, name, want.Policy); err != nil {
				return err
			}
			t, err = r.Find(ctx, name)
			return err
		})
		if err != nil {
			return
		}
	}
	if err == nil && t.Deleted != 0 {
		err = quorate.Errorf(quorate.Invalid, "it was deleted at %s: recover it, or remove it from the file", quorate.FormatTime(t.Deleted))
	}
	if err != nil {
		do(fmt.Sprintf("change tenant %q", name), func() error { return err })
		return
	}
	if want.Policy != "" {
		if p, err := r.Policy(want.Policy); err != nil || t.Placements[len(t.Placements)-1].Policy != p.ID {
			do(fmt.Sprintf("move tenant %q to policy %q", name, want.Policy), func() error { _, err := r.Move(ctx, name, want.Policy); return err })
		}
	}
	r.reconcileRetention(ctx, name, t, want, do)
	if want.Limits != nil && !same(t.Overrides, want.Limits) {
		do(fmt.Sprintf("set the limits of tenant %q", name), func() error { return r.SetLimits(ctx, name, want.Limits, true) })
	}
}

// reconcileRetention changes a tenant's retention and its filters in one step.
func (r Registry) reconcileRetention(ctx context.Context, name string, t metasvc.Tenant, want Tenant, do func(string, func() error)) {
	var (
		general *time.Duration
		filters *[]retention.Filter
		changes []string
		after   = t
	)
	if d, err := config.ParseDuration(want.Retention); err == nil && d != t.Retention {
		general, changes = &d, append(changes, want.Retention)
		after.Retention = d
	}
	if list := storable(want.Filters); want.Filters != nil && !slices.Equal(list, t.RetentionFilters) {
		filters, changes = &list, append(changes, fmt.Sprintf("the filters %v", list))
		after.RetentionFilters = list
	}
	if len(changes) > 0 {
		set := r.Client.SetRetention
		if r.MayKeepMore(after, t) {
			set = r.Client.ShortenRetentionByFile
		}
		do(fmt.Sprintf("set the retention of tenant %q to %s", name, strings.Join(changes, " and ")), func() error { return set(ctx, t.ID, general, filters) })
	}
}

// same reports whether two sorted lists have the same limits.
func same(have []metasvc.Override, want []limits.Override) bool {
	return slices.EqualFunc(have, want, func(a metasvc.Override, b limits.Override) bool { return limits.Override(a) == b })
}
