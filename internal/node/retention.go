package node

import (
	"time"

	"github.com/quorate/quorate/metasvc"
)

// retention returns the retention that the status API shows. Without the setting, a
// longer stored one is in effect.
func (n *Node) retention() time.Duration {
	configured := n.settings.Buckets.Retention
	if stored := n.meta.client.Map().PolicyNamed(metasvc.DefaultPolicyName); stored != nil && n.settings.RetentionAbsent() {
		return max(configured, stored.Retention)
	}
	return configured
}
