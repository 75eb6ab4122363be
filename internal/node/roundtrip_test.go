package node

import (
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestWhatIsExportedCanBeImported(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n := startNode(t, s)
	c, now := n.client(), testserver.Now().UnixMilli()
	floats := []float64{0.1, math.Copysign(0, -1), math.NaN(), math.Inf(1), math.Inf(-1), math.Float64frombits(value.StaleNaN), 1e300, -7}
	for i, text := range []string{"plain", "=1+1", "'=1", "'", "-1", "+", "@a", "\tx", "\rx", "a,b;c", `"quoted"`, "two\nlines", "dos\r\nlines\r\n", " spaces ", "ünï", `back\slash`, "null"} {
		var samples []prompb.Sample
		for j, v := range floats {
			samples = append(samples, prompb.Sample{Timestamp: now - int64(100*(j+1)+i), Value: v})
		}
		slices.Reverse(samples)
		if status, answer := c.Write(t, "from", map[string]string{"__name__": "odd", "text": text, "Zone": "z"}, samples...); status/100 != 2 {
			t.Fatalf("%q: %d %s", text, status, answer)
		}
	}
	export := func(tenant, path string, more ...string) string {
		t.Helper()
		form := url.Values{"match[]": {"odd"}}
		for i := 0; i < len(more); i += 2 {
			form.Set(more[i], more[i+1])
		}
		status, body := c.Request(t, http.MethodGet, path+"?"+form.Encode(), nil, "X-Scope-OrgID", tenant)
		if status != http.StatusOK || body == "" {
			t.Fatalf("export of %s: %d %q", tenant, status, body)
		}
		return body
	}
	const columns = "__name__,Zone,text,__value__,__timestamp__"
	lines := export("from", "/api/v1/export")
	rows := export("from", "/api/v1/export/csv", "format", columns)
	for tenant, file := range map[string]struct{ path, body string }{
		"lines": {"/api/v1/import", lines},
		"rows":  {"/api/v1/import/csv?format=" + url.QueryEscape(columns), rows},
	} {
		if status, answer := c.Request(t, http.MethodPost, file.path, strings.NewReader(file.body), "X-Scope-OrgID", tenant); status/100 != 2 {
			t.Errorf("import of %s: %d %s", tenant, status, answer)
			continue
		}
		if got := export(tenant, "/api/v1/export"); got != lines {
			t.Errorf("after the import of %s there is\n%s\nwant\n%s", tenant, got, lines)
		}
	}
}
