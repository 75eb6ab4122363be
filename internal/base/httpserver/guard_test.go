package httpserver

import (
	"net/http"
	"testing"
)

func TestHostsByWhichAServerMayBeAddressed(t *testing.T) {
	private := hosts{names: []string{"quorate-0", "*.example.com"}}
	for header, want := range map[string]bool{
		"":                      true,
		"127.0.0.1:9242":        true,
		"[::1]:9242":            true,
		"::1":                   true,
		"10.1.2.3":              true, // a port forwarded from another machine
		"localhost:8080":        true,
		"LOCALHOST.":            true,
		"q.localhost":           true,
		"quorate-0:9242":        true,
		"Admin.Example.com":     true,
		"example.com":           false,
		"badexample.com":        false,
		"quorate-0.evil.org":    false,
		"localhost.evil.org":    false,
		"127.0.0.1.evil.org:80": false,
	} {
		if got := private.allow(header); got != want {
			t.Errorf("Host %q is allowed: %t, want %t", header, got, want)
		}
	}
}

func TestOtherSitesPagesSteerNothing(t *testing.T) {
	s := serve(t, Config{Private: true}, echo())
	public := serve(t, Config{}, echo())
	for name, tc := range map[string]struct {
		method  string
		headers map[string]string
		want    int
	}{
		"curl":                          {http.MethodPost, nil, 200},
		"the address typed":             {http.MethodGet, map[string]string{"Sec-Fetch-Site": "none", "Sec-Fetch-Dest": "document"}, 200},
		"a link followed":               {http.MethodGet, map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, 200},
		"a page of its own":             {http.MethodPost, map[string]string{"Sec-Fetch-Site": "same-origin"}, 200},
		"another site's form":           {http.MethodPost, map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, 403},
		"another port's page":           {http.MethodPost, map[string]string{"Sec-Fetch-Site": "same-site"}, 403},
		"another site's image":          {http.MethodGet, map[string]string{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "image"}, 403},
		"an old browser's foreign POST": {http.MethodPost, map[string]string{"Origin": "https://evil.example"}, 403},
		"a name that was rebound":       {http.MethodGet, map[string]string{"Host": "evil.example:9242"}, 403},
	} {
		change := func(r *http.Request) {
			for key, value := range tc.headers {
				r.Header.Set(key, value)
			}
			r.Host = r.Header.Get("Host")
		}
		if status, text := ask(t, s, tc.method, "/api/drain", change); status != tc.want {
			t.Errorf("%s: %d %s, want %d", name, status, text, tc.want)
		}
		if status, text := ask(t, public, tc.method, "/api/query", change); status != http.StatusOK {
			t.Errorf("%s, at the public server: %d %s", name, status, text)
		}
	}
}
