package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADefaultTenantIsOneThatCanGetSamples(t *testing.T) {
	for name, c := range map[string]struct{ section, says string }{
		"a name":             {section: "{enabled: true, default_tenant: default-tenant}"},
		"none":               {section: "{enabled: true, default_tenant: ''}"},
		"the single tenant":  {section: "{default_tenant: anonymous}"},
		"several tenants":    {"{enabled: true, default_tenant: 'a|b'}", "has the character '|'"},
		"a reserved name":    {"{enabled: true, default_tenant: __a}", "reserved"},
		"an optional header": {section: "{default_tenant: acme}"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Load(write(t, "multi_tenancy: "+c.section))
			if c.says == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.says)
			}
		})
	}
}
