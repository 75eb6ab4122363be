package admin

import (
	"fmt"

	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc"
)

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
	return []string{fmt.Sprintf("the tenants file %s has this, too, and is applied again every %v: change it there", path, registry.FollowEvery)}
}

// keptOf is kept for a tenant, which the file may call by an earlier name.
func (tf tenantsFile) keptOf(t metasvc.Tenant, has func(registry.Tenant) bool) []string {
	return tf.kept(func(f registry.File) bool {
		for name := range t.Names() {
			if has(f.Tenants[name]) {
				return true
			}
		}
		return false
	})
}
