package tsdbshard

import (
	"strconv"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/stretchr/testify/require"
)

func TestLabelsSelectTheSameSeriesAsLists(t *testing.T) {
	r, b := newRig(t, t.TempDir(), openRange(0, 100)), batchOf(1, 1)
	for i := range smallIndex {
		pairs := []string{"__name__", "a", "id", strconv.Itoa(i), "namespace", strconv.Itoa(i / 20), "volume", strconv.Itoa(i % 7)}
		b.float(canonical(pairs[:6+i%2*2]...), 1, 1)
	}
	r.write(&b.Batch)
	v := r.view()
	defer v.Close()
	index := &indexReader{tv: v.tenant(1)}
	for _, narrow := range []string{`namespace="5"`, `namespace!="5"`, `namespace="none"`, `namespace=~".*"`, `namespace=~"5.+"`} {
		for _, broad := range []string{`volume!=""`, `volume=""`, `volume!~"1.*",id=~"10.+"`, `id=~"10.+",id!~".*3"`, `none!=""`, `none=~"a*"`} {
			matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector("{" + narrow + "," + broad + "}")
			require.NoError(t, err)
			want, err := refsOf(t.Context(), index, matchers)
			require.NoError(t, err)
			for i := range want {
				want[i]--
			}
			got, err := index.refsOf(t.Context(), matchers)
			require.NoError(t, err)
			require.Equal(t, want, got, "%v", matchers)
		}
	}
}
