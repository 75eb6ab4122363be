package admin

import (
	"fmt"

	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc"
)

// kept warns of a change that the tenants file will undo. has reports whether the file says
// anything of what is changed. The errors of the file are reported where it is applied.
func (a *API) kept(has func(registry.File) bool) []string {
	path := a.tenantsFile()
	if path == "" {
		return nil
	}
	file, err := registry.ReadFile(path)
	if err != nil || !has(file) {
		return nil
	}
	return []string{fmt.Sprintf("the tenants file %s has this, too, and is applied again every %v: change it there", path, registry.FollowEvery)}
}

// keptOf is kept for a tenant, which the file may call by an earlier name.
func (a *API) keptOf(t metasvc.Tenant, has func(registry.Tenant) bool) []string {
	return a.kept(func(f registry.File) bool {
		for name := range t.Names() {
			if has(f.Tenants[name]) {
				return true
			}
		}
		return false
	})
}
