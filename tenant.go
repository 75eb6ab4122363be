package quorate

import (
	"strings"
	"unicode/utf8"
)

const (
	// AnonymousTenant is the tenant of requests that name none, unless the settings have another default.
	AnonymousTenant = "anonymous"
	// MaxTenantNameBytes is the maximum length of a tenant name.
	MaxTenantNameBytes = 150
)

// ValidateTenantName checks a tenant's name. It must have 1 to 150 bytes of
// [A-Za-z0-9!_.*'()-]. It must not start with "." (so that it cannot be read as a path)
// or with "__" (reserved for internal tenants). The error is of kind Invalid and names
// the rule. Validate names after all decoding, and never decode them again.
func ValidateTenantName(name string) error {
	switch {
	case name == "":
		return Errorf(Invalid, "tenant name is empty")
	case len(name) > MaxTenantNameBytes:
		return Errorf(Invalid, "tenant name of %d bytes is over the limit of %d", len(name), MaxTenantNameBytes)
	case name[0] == '.':
		return Errorf(Invalid, "tenant name %q starts with a dot", name)
	case strings.HasPrefix(name, "__"):
		return Errorf(Invalid, "tenant name %q starts with \"__\", which is reserved", name)
	}
	for i := range len(name) {
		if !tenantNameByte(name[i]) {
			c, _ := utf8.DecodeRuneInString(name[i:])
			return Errorf(Invalid, "tenant name %q has the character %q at offset %d; allowed are letters, digits and !_.*'()-", name, c, i)
		}
	}
	return nil
}

func tenantNameByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	}
	return strings.IndexByte("!-_.*'()", c) >= 0
}

// Demand is how much of its rates a tenant asks for, whether it gets it or not. 1 stands
// for a whole limit.
type Demand struct {
	// Tenant is a tenant's name. For the demand of its imports, "/imports" follows.
	Tenant string
	// Samples is a part of the tenant's ingestion_rate, and Requests of its request_rate.
	Samples, Requests float64
}
