package promql_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAllEndpointsTakeTheSameTimes(t *testing.T) {
	a := &admin{}
	s := serve(t, withAdmin(a, true))
	for _, path := range []string{
		"query?query=up&time=@", "query?query=default_rollup(up[1m])&time=@", "query_range?query=up&step=15&start=@&end=@", "labels?start=@",
		"label/job/values?start=@", "series?match[]=up&start=@", "query_exemplars?query=http_requests_total&start=@", "export?match[]=up&start=@&end=1700000000",
	} {
		want := s.get(t, "/api/v1/"+strings.ReplaceAll(path, "@", "1699999800"))
		require.Equal(t, http.StatusOK, want.code, want.body)
		require.NotContains(t, want.body, "[]", path)
		for _, at := range []string{"1699999800000", "2023-11-14T22:10"} {
			require.Equal(t, want.body, s.get(t, "/api/v1/"+strings.ReplaceAll(path, "@", at)).body, path)
		}
		require.Contains(t, s.get(t, "/api/v1/"+strings.ReplaceAll(path, "@", "1699999800000000")).body, "microseconds", path)
	}
	for _, end := range []string{"1699999800000", "1699999800000000000", "NaN"} {
		s.do(t, http.MethodPost, "/api/v1/admin/tsdb/delete_series?match[]=up&end="+end, "")
	}
	a.expects(t, `delete of tenant 1 from ever to 1699999800000: [__name__="up"]`)
}
