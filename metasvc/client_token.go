package metasvc

import (
	"context"

	"github.com/quorate/quorate/metasvc/replication"
)

// CreateToken records a token by the hash of its secret. The error is of kind Invalid if
// a field breaks the rules or the name is taken, NotFound for an unknown tenant, and
// otherwise Unavailable.
func (c *Client) CreateToken(ctx context.Context, token TokenSpec, hash TokenHash) (TokenID, error) {
	return c.changeToken(ctx, CreateToken{Token: token, Hash: hash, Created: c.cfg.Now().UnixMilli()})
}

// RevokeToken removes a token. This node refuses it when the call returns, and every
// other node when it has the next map, within MapLease. The error is of kind NotFound for
// an unknown token, and otherwise Unavailable.
func (c *Client) RevokeToken(ctx context.Context, token TokenID) error {
	_, err := c.changeToken(ctx, RevokeToken{Token: token})
	return err
}

func (c *Client) changeToken(ctx context.Context, command Command) (TokenID, error) {
	changed, err := replication.Propose[TokenResult](ctx, c.cfg.Leader, c.format(), command)
	return changed.Token, c.awaitProposal(ctx, changed.Index, err)
}
