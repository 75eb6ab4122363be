package ruler

import (
	"net/url"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"
)

func TestTheSourceOfAnAlert(t *testing.T) {
	const escaped = "m%7Ba%3D%22%26tenant%3Db%23%22%7D+%2B+1"
	at := func(path string) *url.URL { return &url.URL{Scheme: "https", Host: "q.example", Path: path} }
	for name, c := range map[string]struct {
		config Config
		want   string
	}{
		"no external URL": {Config{Console: true}, ""},
		"tenants and a path": {
			Config{ExternalURL: at("/a b/"), Console: true},
			"https://q.example/a%20b/graph?g0.expr=" + escaped + "&g0.tab=1&tenant=it%27s%281%29",
		},
		"no console": {Config{ExternalURL: at("/")}, "https://q.example/api/v1/query?query=" + escaped},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, c.config.linksOf("it's(1)").source(`m{a="&tenant=b#"} + 1`))
		})
	}
}

func TestLinksOfTemplatesGetTheTenant(t *testing.T) {
	const base, link = "https://q.example/q", "https://q.example/q/graph?g0.expr=up+%3D%3D+0&g0.tab=0"
	config := Config{ExternalURL: &url.URL{Scheme: "https", Host: "q.example", Path: "/q/"}, Console: true}
	for name, c := range map[string]struct{ text, want string }{
		"a link":            {link, link + "&tenant=acme"},
		"two in a text":     {"See <" + link + "|this>,[that](" + link + ").", "See <" + link + "&tenant=acme|this>,[that](" + link + "&tenant=acme)."},
		"a double slash":    {base + "//graph?g0.expr=up&g0.tab=1", base + "//graph?g0.expr=up&g0.tab=1&tenant=acme"},
		"more parameters":   {link + "&g0.range_input=1d", link + "&tenant=acme&g0.range_input=1d"},
		"a tenant of its":   {text: link + "&g0.range_input=1d&tenant=globex"},
		"another server":    {text: "https://p.example/q/graph?g0.expr=up&g0.tab=1"},
		"another path":      {text: base + "2/graph?g0.expr=up&g0.tab=1"},
		"only the base URL": {text: base},
		"no text":           {},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == "" {
				c.want = c.text
			}
			got := config.linksOf("acme").withTenant(labels.FromStrings("a", c.text, "b", "text"))
			require.Equal(t, map[string]string{"a": c.want, "b": "text"}, got.Map())
		})
	}
}
