package node

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// Tenants are created, altered, deleted and recovered at all nodes of a cluster while it
// takes writes. Every node follows each change.
func TestManyTenantsComeAndGoUnderLoad(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	count := testsize.Of(12, 1002)
	settings := testserver.Founders(t, 3)
	for i := range settings {
		settings[i].MultiTenancy.Enabled = true
	}
	nodes := startNodes(t, settings...)
	var load sync.WaitGroup
	var over atomic.Bool
	var written atomic.Int64
	for i, n := range nodes {
		load.Go(func() {
			for at := testserver.Now(); !over.Load(); at = at.Add(time.Millisecond) {
				if status, text := n.client().Write(t, "busy", map[string]string{"__name__": "m", "node": fmt.Sprint(i)}, prompb.Sample{Timestamp: at.UnixMilli(), Value: 1}); status != http.StatusNoContent {
					t.Errorf("a write: %d %s", status, text)
					return
				}
				written.Add(1)
			}
		})
	}
	var operators sync.WaitGroup
	var longest [12]time.Duration // by operator
	for operator := range longest {
		operators.Go(func() {
			for i := operator; i < count; i += len(longest) {
				longest[operator] = max(longest[operator], changeTenant(t, nodes, i))
			}
		})
	}
	operators.Wait()
	over.Store(true)
	load.Wait()
	for _, n := range nodes {
		testwait.Until(t, "every node to have all changes", func() error {
			var list []admin.Tenant
			n.client().Operate(t, http.MethodGet, "tenants", &list)
			deleted := 0
			for _, tenant := range list {
				if tenant.State == "deleted" {
					deleted++
				}
			}
			if len(list) != count+1 || deleted != count/3 {
				return fmt.Errorf("node %s has %d tenants, %d of them deleted", n.settings.NodeName, len(list), deleted)
			}
			return nil
		})
	}
	t.Logf("%d tenants beside %d writes; a changed limit applied at every node within %v", count, written.Load(), slices.Max(longest[:]))
}

// changeTenant creates a tenant and gives it a limit. Of three tenants, it deletes two and
// recovers one of these. It returns how long the limit took to apply at every node.
func changeTenant(t *testing.T, nodes []*Node, i int) time.Duration {
	t.Helper()
	tenant := fmt.Sprintf("tenant-%d", i)
	operate := func(node int, path string) {
		nodes[(i+node)%3].client().Operate(t, http.MethodPost, "tenants/"+path, nil)
	}
	operate(0, "create?tenant="+tenant)
	start := time.Now()
	operate(0, fmt.Sprintf("limits?tenant=%s&limit=ingestion_rate=%d", tenant, i+1))
	for _, n := range nodes {
		testwait.Until(t, "the limit to apply at every node", func() error {
			_, l, err := n.limits.of(t.Context(), tenant)
			if err == nil && l.IngestionRate != float64(i+1) {
				err = fmt.Errorf("node %s has the limit %v", n.settings.NodeName, l.IngestionRate)
			}
			return err
		})
	}
	took := time.Since(start)
	if i%3 > 0 {
		operate(1, "delete?tenant="+tenant)
	}
	if i%3 > 1 {
		operate(2, "recover?tenant="+tenant)
	}
	return took
}
