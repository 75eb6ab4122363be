package node

import (
	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/metasvc"
)

// retention returns the retention that the status API shows: the default policy's, once it exists.
func (n *Node) retention() string {
	if stored := n.meta.Client.Map().PolicyNamed(metasvc.DefaultPolicyName); stored != nil {
		return model.Duration(stored.Retention).String()
	}
	return model.Duration(n.settings.Buckets.Retention).String()
}
