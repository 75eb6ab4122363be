package node

import (
	"fmt"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/tenant/access"
)

// ReadTokens reads the tokens file of the settings, if they have one.
func ReadTokens(s *config.Config) (access.File, error) {
	file, err := access.ReadFile(s.Access.TokensFile, s.MultiTenancy.Enabled)
	if err != nil {
		return file, fmt.Errorf("access.tokens_file: %w", err)
	}
	return file, nil
}

// reportTokens adds the state of the tokens file to a report.
func (n *Node) reportTokens(r *problems.Report) {
	state := n.listeners.access.File().State()
	if state.Path != "" {
		r.Tokens = problems.TokensFile{Digest: state.Digest, Since: state.Since}
	}
	if state.Err != nil {
		r.Refused = append(r.Refused, problems.RefusedFile{Name: "tokens file", Why: state.Err.Error(), Since: state.Since})
	}
}
