package replicas

import (
	"fmt"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard"
)

// limitedShard is a shard as serieslimit counts it.
type limitedShard struct{ *tsdbshard.Shard }

// NewestTimes implements serieslimit.Shard.
func (s limitedShard) NewestTimes(tenant quorate.TenantID, metric string, visit func(t int64)) error {
	view, err := s.View()
	if err != nil {
		return err
	}
	defer view.Close()
	index, err := view.Tenant(tenant).Index()
	if err != nil {
		return err
	}
	table, ok := index.(interface{ NewestTimes(string, func(int64)) })
	if !ok {
		return fmt.Errorf("an index of type %T does not list the newest samples", index)
	}
	table.NewestTimes(metric, visit)
	return index.Close()
}
