package ruler

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/quorate/quorate/promql"
)

// links makes the links of a tenant's notifications. The zero value makes none.
type links struct {
	// base is the external URL without a slash at its end.
	base    string
	console bool
	// tenant is the console's parameter for the tenant, such as "&tenant=acme". A browser sends no header for it.
	tenant string
}

func (c *Config) linksOf(tenant string) links {
	if c.ExternalURL == nil {
		return links{}
	}
	return links{base: strings.TrimRight(c.ExternalURL.String(), "/"), console: c.Console, tenant: "&tenant=" + url.QueryEscape(tenant)}
}

// source returns the generatorURL of an expression's alerts. It has Prometheus' form, from which some
// receivers read the expression. Without the console, it leads to the result as JSON.
func (l links) source(expression string) string {
	switch {
	case l.base == "":
		return ""
	case !l.console:
		return l.base + promql.Prefix + "/query?query=" + url.QueryEscape(expression)
	}
	return l.base + strutil.TableLinkForExpression(expression) + l.tenant
}

// templateLink matches what graphLink and tableLink return, and then the parameters that a template has added.
var templateLink = regexp.MustCompile(`^(/+graph\?g0\.expr=[\w%+.~-]*&g0\.tab=[01])((?:&[\w.]+=[\w%+.~:-]*)*)`)

// withTenant adds the tenant to the links that templates have made of $externalURL and graphLink or
// tableLink. Those functions are Prometheus' own, and know no tenant. A link that names one keeps it.
func (l links) withTenant(annotations labels.Labels) labels.Labels {
	if !l.console {
		return annotations
	}
	changed := labels.NewScratchBuilder(annotations.Len()) // a Builder would drop empty annotations
	annotations.Range(func(a labels.Label) {
		parts := strings.Split(a.Value, l.base)
		for i := 1; i < len(parts); i++ {
			if m := templateLink.FindStringSubmatch(parts[i]); m != nil && !strings.Contains(m[2], "&tenant=") {
				parts[i] = m[1] + l.tenant + parts[i][len(m[1]):]
			}
		}
		changed.Add(a.Name, strings.Join(parts, l.base))
	})
	return changed.Labels()
}
