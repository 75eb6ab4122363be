package reader

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/query/selection"
	"github.com/quorate/quorate/internal/tenant/retention"
	"github.com/quorate/quorate/metasvc"
)

// withoutCosts is a way to nodes of an earlier version.
type withoutCosts struct{ nodeproto.Peers }

func (p withoutCosts) Call(ctx context.Context, to quorate.NodeID, method string, req []byte) ([]byte, error) {
	if method == string(nodeproto.MethodSetCosts) {
		return nil, quorate.Errorf(quorate.Unavailable, "unknown method")
	}
	return p.Peers.Call(ctx, to, method, req)
}

func (r *rig) requireCosts(t *testing.T, q CostQuestion, series, samples uint64) (bytes uint64, setsRead int) {
	t.Helper()
	read := new(queryctx.Reading)
	costs, warnings, err := r.CostsOf(queryctx.Counted(t.Context(), read), r.tenant, q)
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, []uint64{series, samples}, []uint64{costs.Total().Series, costs.Total().Samples})
	setsRead, _ = read.Sets()
	return costs.Total().Bytes, setsRead
}

func TestCostsComeFromAllNodesOrFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := countRig(t, 2)
		r.requireCosts(t, CostQuestion{}, 80, 120)
		costs, _, err := r.Costs(t.Context(), r.tenant, [][]*labels.Matcher{{named("small")}, {labels.MustNewMatcher(labels.MatchEqual, "zone", "0")}})
		require.NoError(t, err)
		require.Equal(t, []uint64{20, 9}, []uint64{costs.Of("small").Series, costs.Of("large").Series})

		r.live.Peers = withoutCosts{r.live.Peers}
		_, _, err = r.Costs(t.Context(), r.tenant, nil)
		require.ErrorContains(t, err, "earlier version")
	})
}

func TestCostsOfSealedDaysAreCachedUntilTheyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := countRig(t, 0)
		yesterday := at(-24 * 3600)
		r.keep(t)
		r.seal(t, yesterday)
		var files uint64
		for _, set := range r.client.Map().Bucket(1, yesterday).Sets {
			files += set.Sealed.File.Bytes
		}
		short := VisibilityOf(&metasvc.Tenant{Retention: 12 * time.Hour})
		bytes, _ := r.requireCosts(t, CostQuestion{HiddenBy: short}, 40, 40)
		require.InEpsilon(t, files, bytes, 0.01)
		_, sets := r.requireCosts(t, CostQuestion{HiddenBy: short}, 40, 40)
		require.Zero(t, sets)

		filtered := VisibilityOf(&metasvc.Tenant{RetentionFilters: []retention.Filter{{Selector: "large", Keep: time.Minute}, {Selector: `{zone="0"}`, Keep: 99 * time.Hour}}})
		r.requireCosts(t, CostQuestion{HiddenBy: filtered}, 25, 25)
		r.requireCosts(t, CostQuestion{ShownBy: filtered, HiddenBy: short}, 15, 15)
		r.requireCosts(t, CostQuestion{Series: selection.Condition{None: [][]*labels.Matcher{{named("large")}}}}, 20, 30)

		r.mustWrite(t, metric{labels.FromStrings("__name__", "small", "host", "small-0", "zone", "0"), []float{{yesterday + 1, 1}}})
		r.requireCosts(t, CostQuestion{}, 80, 121)
		r.seal(t, yesterday)
		r.requireCosts(t, CostQuestion{}, 80, 121)
	})
}
