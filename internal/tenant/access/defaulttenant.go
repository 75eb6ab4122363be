package access

import "net/http"

// defaultTenantOf returns the default tenant if it applies to a request, and otherwise "". It does
// not apply to an empty header, which is more likely an unset variable than a choice.
func (c *Control) defaultTenantOf(r *http.Request, from sender) string {
	if !c.config.Tenancy.Enabled || c.config.DefaultTenant == nil || from.hasOneTenant() {
		return ""
	}
	name := c.config.DefaultTenant()
	if name == "" || len(r.Header.Values(c.config.Tenancy.HeaderName())) > 0 {
		return ""
	}
	return name
}

// addDefaultTenant writes the default tenant into a request's header if it applies, and reports whether it has.
//
// The handlers know no default. So the tenant that they read is the one that was authorized, on other
// nodes and after a reload too, and a request that has passed no guard is still rejected.
func (c *Control) addDefaultTenant(r *http.Request, from sender) bool {
	name := c.defaultTenantOf(r, from)
	if name != "" {
		r.Header.Set(c.config.Tenancy.HeaderName(), name)
	}
	return name != ""
}

// usableDefaultTenant returns the default tenant if it applies to a request and the sender may name it.
func (c *Control) usableDefaultTenant(r *http.Request, from sender) (string, error) {
	name := c.defaultTenantOf(r, from)
	if name == "" {
		return "", nil
	}
	allowed, err := c.mayName(r.Context(), from, name)
	if !allowed {
		return "", err
	}
	return name, nil
}
