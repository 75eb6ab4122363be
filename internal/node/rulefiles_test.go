package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestAClusterEvaluatesItsRuleFiles(t *testing.T) {
	t.Parallel()
	const object = "kind: PrometheusRule\nmetadata: {name: ovens}\nspec:\n  groups:\n  - {name: g, interval: 1s, query_offset: 0s, rules: [{record: seven, expr: vector(7)}]}\n"
	settings := testserver.Founders(t, 3)
	save := func(node int, text string) {
		if err := os.WriteFile(filepath.Join(settings[node].Ruler.Directory, "a.yml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for i := range settings {
		settings[i].Ruler.Directory = t.TempDir()
		save(i, object)
	}
	server := startRulers(t, settings...)[0].client()
	testwait.Until(t, "the rule's result", func() error {
		_, listed := server.Request(t, http.MethodGet, "/config/v1/rules/ovens", nil)
		if _, text := server.Request(t, http.MethodGet, "/api/v1/query?query=seven", nil); !strings.Contains(text, `"7"`) || !strings.Contains(listed, "seven") {
			return fmt.Errorf("it is %s, and the rules are %s", text, listed)
		}
		return nil
	})

	for _, c := range []struct{ method, path, body, want string }{
		{http.MethodPost, "", object, "from the file a.yml"},
		{http.MethodPost, "/ovens", "name: g", "from the file a.yml"},
		{http.MethodDelete, "/ovens", "", "from the file a.yml"},
		{http.MethodDelete, "/ovens/g", "", "from the file a.yml"},
		{http.MethodPost, "/ovens", "name: other", "success"},
		{http.MethodPost, "", strings.Replace(object, "ovens", "mixers", 1), "success"},
		{http.MethodGet, "/mixers/g", "", "seven"},
	} {
		_, text := testserver.Retry(t, "an answer", func() (int, string) {
			return server.Request(t, c.method, "/config/v1/rules"+c.path, strings.NewReader(c.body))
		})
		if !strings.Contains(text, c.want) {
			t.Errorf("%+v: %s", c, text)
		}
	}

	const fault = "line 6: field rules not found"
	save(1, object+"  rules: []\n")
	if _, err := CheckRuleFiles(t.Context(), &settings[1], registry.File{}); err == nil || !strings.Contains(err.Error(), "a.yml: "+fault) {
		t.Errorf("the check says %v", err)
	}
	testwait.Until(t, "the problems of another node's file", func() error {
		if _, text := server.RequestAdmin(t, http.MethodGet, "/api/v1/admin/problems", nil); !strings.Contains(text, fault) || !strings.Contains(text, "different rule files") {
			return fmt.Errorf("they are %s", text)
		}
		return nil
	})
}
