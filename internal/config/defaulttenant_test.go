package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADefaultTenantIsOneThatCanGetSamples(t *testing.T) {
	for name, c := range map[string]struct{ section, says string }{
		"a name":                  {section: "{enabled: true, default_tenant: default-tenant}"},
		"none":                    {section: "{enabled: true, default_tenant: ''}"},
		"the single tenant":       {section: "{default_tenant: anonymous}"},
		"several tenants":         {"{enabled: true, default_tenant: 'a|b'}", "has the character '|'"},
		"a reserved name":         {"{enabled: true, default_tenant: __a}", "reserved"},
		"multi-tenancy being off": {"{default_tenant: acme}", "multi_tenancy.default_tenant: it needs multi_tenancy.enabled: true"},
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

func TestADefaultTenantThatWaitsForMultiTenancyFailsNoReload(t *testing.T) {
	path := write(t, "multi_tenancy: {enabled: true, default_tenant: acme}")
	done, err := NewLive(Default(), func() (Config, error) { return Load(path) }).Reload(nil)
	require.NoError(t, err)
	require.Equal(t, []Change{{Setting: "multi_tenancy.enabled", From: "false", To: "true"}}, done.Kept)
}
