package node

import (
	"context"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ruler/ruledir"
)

func ruleDirectory(s *config.Config) ruledir.Directory {
	return ruledir.Directory{Path: s.Ruler.Directory, ByTenant: s.MultiTenancy.Enabled}
}

// CheckRuleFiles returns the errors of the files in ruler.directory, if that is set.
func CheckRuleFiles(s *config.Config) error {
	if s.Ruler.Directory == "" {
		return nil
	}
	return ruleDirectory(s).Check()
}

// newRuleLoader returns what follows the rule directory. It runs when the handlers are built.
func (n *Node) newRuleLoader() (*ruledir.Loader, error) {
	return ruledir.New(ruledir.Config{
		Directory: ruleDirectory(&n.settings), Metadata: n.meta.Client, Tenants: n.tenantNames(),
		Permit: func(ctx context.Context, tenant, expression string) error {
			return n.handlers.Load().queries.CheckFunctions(ctx, tenant, expression)
		},
		Self: n.member.identity.Node, Peers: n.member.port, Leads: func() bool { return n.meta.Leader() == n.member.identity.Node },
		Now: n.options.Now, Logger: n.logger, Registerer: n.options.Registry,
	})
}
