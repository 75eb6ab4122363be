package metricuse

import (
	"net/http"
	"net/url"
	"strings"
)

// maxClientBytes is the maximum length of each text of a Client.
const maxClientBytes = 200

// Kind is the kind of a Client. Its values are stored.
type Kind uint8

// The kinds of clients.
const (
	Others  Kind = iota // all for which there is no room
	Program             // known by its User-Agent
	Panel               // of a Grafana dashboard, or its variables
	Alert               // of Grafana
	Rule                // of this cluster
	kinds
)

// String returns the word for the kind.
func (k Kind) String() string { return [kinds]string{"others", "client", "panel", "alert", "rule"}[k] }

// Client is who reads a metric.
type Client struct {
	Kind Kind
	// Group and GroupID are the title and UID of a dashboard, or the name and namespace of a rule group.
	Group, GroupID string
	// Name and ID are those of a panel, alert, rule or program.
	Name, ID string
	// Shared means that it reads several tenants at once, so it may be the secret of another tenant.
	Shared bool
}

// ClientOf returns the sender of a request.
func ClientOf(h http.Header) Client {
	get := func(canonical string) string { // Header.Get would take longer than the rest of the counting
		if values := h[canonical]; len(values) > 0 {
			return values[0]
		}
		return ""
	}
	if uid, title := get("X-Dashboard-Uid"), get("X-Dashboard-Title"); uid != "" || title != "" {
		return Client{Kind: Panel, Group: unescaped(title), GroupID: cut(uid), Name: unescaped(get("X-Panel-Title")), ID: cut(get("X-Panel-Id"))}
	}
	if uid, name := get("X-Rule-Uid"), get("X-Rule-Name"); uid != "" || name != "" {
		return Client{Kind: Alert, Name: unescaped(name), ID: cut(uid)}
	}
	product, _, _ := strings.Cut(get("User-Agent"), "/")
	if product == "Mozilla" { // as all browsers say
		product = "browser"
	}
	return Client{Kind: Program, Name: cut(product)}
}

// RuleClient returns a rule as a Client.
func RuleClient(namespace, group, rule string) Client {
	return Client{Kind: Rule, Group: cut(group), GroupID: cut(namespace), Name: cut(rule)}
}

// unescaped returns a title. Grafana escapes what is not ASCII.
func unescaped(title string) string {
	if strings.Contains(title, "%") {
		if decoded, err := url.PathUnescape(title); err == nil {
			title = decoded
		}
	}
	return cut(title)
}

func cut(text string) string {
	if len(text) <= maxClientBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxClientBytes], "")
}

func (c Client) clone() Client {
	return Client{c.Kind, strings.Clone(c.Group), strings.Clone(c.GroupID), strings.Clone(c.Name), strings.Clone(c.ID), c.Shared}
}

// bytes returns the memory of the client in a Tenant's list and map.
func (c Client) bytes() int64 {
	return 320 + textBytes(c.Group) + textBytes(c.GroupID) + textBytes(c.Name) + textBytes(c.ID)
}
