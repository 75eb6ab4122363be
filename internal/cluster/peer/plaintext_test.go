package peer

import "testing"

func TestAClusterTurnsTLSOnInTwoRollingRestarts(t *testing.T) {
	ca := newAuthority(t)
	mode := func(ca *authority, name string, allowPlaintext bool) func(*Config) {
		tls := ca.issue(t, t.TempDir(), name).load(t)
		return func(c *Config) { c.TLS, c.AllowPlaintext = tls, allowPlaintext }
	}
	plain, both, strict := with(nil), mode(ca, AnyNode, true), mode(ca, AnyNode, false)
	for name, test := range map[string]struct {
		n1, n2 func(*Config)
		talk   bool
	}{
		"the first restart":     {plain, both, true},
		"between the restarts":  {both, both, true},
		"the second restart":    {both, strict, true},
		"after the restarts":    {strict, strict, true},
		"without the first":     {plain, strict, false},
		"another authority":     {both, mode(newAuthority(t), AnyNode, true), false},
		"another node's name":   {both, mode(ca, "n3", true), false},
		"a URI that is similar": {strict, mode(ca, AnyNode+"s", false), false},
	} {
		t.Run(name, func(t *testing.T) {
			noLeaks(t)
			a := newAtlas()
			n1, n2 := answering(a.open(t, "n1", test.n1)), answering(a.open(t, "n2", test.n2))
			for from, to := range map[*Port]*Port{n1: n2, n2: n1} {
				errs := tryAll(t, from, to.cfg.Self)
				if test.talk {
					_, errs["call by address"] = from.CallAddress(t.Context(), to.Address(), "hello", nil)
				}
				for what, err := range errs {
					if (err == nil) != test.talk {
						t.Errorf("%s to %s: %v", what, to.cfg.Self.Name, err)
					}
				}
			}
		})
	}
}
