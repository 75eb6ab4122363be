package config

import (
	"fmt"

	"github.com/quorate/quorate"
)

func checkDefaultTenantName(name string) error {
	if name == "" {
		return nil
	}
	return quorate.ValidateTenantName(name)
}

// checkDefaultTenant rejects a default tenant that would get no samples. It is no part of checkTogether,
// because a reload must succeed while multi_tenancy.enabled still waits for the restart.
func (l *loader) checkDefaultTenant() {
	const enabled = "multi_tenancy.enabled"
	if c := l.config.MultiTenancy; !c.Enabled && c.DefaultTenant != "" && c.DefaultTenant != quorate.AnonymousTenant {
		l.failTogether("multi_tenancy.default_tenant", enabled,
			fmt.Errorf("it needs %s: true; without that, all requests belong to %q", enabled, quorate.AnonymousTenant))
	}
}
