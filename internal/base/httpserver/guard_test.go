package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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

// listenerAt only says where it listens.
type listenerAt struct {
	net.Listener

	address string
}

func (l listenerAt) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(l.address))
}

func TestWhichServersAllowAnyHost(t *testing.T) {
	required := func() bool { return true }
	verified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}
	for name, tc := range map[string]struct {
		address    string
		config     Config
		connection *tls.ConnectionState
		want       int
	}{
		"loopback":                        {"127.0.0.1:9240", Config{}, nil, 403},
		"another address of loopback":     {"127.0.1.1:9240", Config{}, nil, 403},
		"loopback of IPv6":                {"[::1]:9240", Config{}, nil, 403},
		"loopback with TLS":               {"127.0.0.1:9240", Config{}, &tls.ConnectionState{}, 403},
		"loopback with the name":          {"127.0.0.1:9240", Config{Hosts: []string{"Pages.example"}}, nil, 200},
		"loopback with credentials":       {"127.0.0.1:9240", Config{RequiresCredentials: required}, nil, 200},
		"loopback with a certificate":     {"127.0.0.1:9240", Config{}, verified, 200},
		"credentials and a list of names": {"127.0.0.1:9240", Config{RequiresCredentials: required, Hosts: []string{"a"}}, verified, 403},
		"the admin listener":              {"127.0.0.1:9242", Config{Private: true}, nil, 403},
		"all addresses":                   {"[::]:9240", Config{}, nil, 200},
		"all addresses and a list":        {"[::]:9240", Config{Hosts: []string{"a"}}, nil, 403},
	} {
		tc.config.Connections, tc.config.Logger = connections(t, 0), slog.New(slog.DiscardHandler)
		file, err := openWebFile("", tc.config.Logger)
		require.NoError(t, err)
		s := newServer(listenerAt{address: tc.address}, tc.config, file)
		s.Handle(echo())
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://pages.example:9240/api/query", nil)
		r.TLS = tc.connection
		s.serveAny(w, r)
		assert.Equal(t, tc.want, w.Code, name)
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
	} {
		change := func(r *http.Request) {
			for key, value := range tc.headers {
				r.Header.Set(key, value)
			}
		}
		if status, text := ask(t, s, tc.method, "/api/drain", change); status != tc.want {
			t.Errorf("%s: %d %s, want %d", name, status, text, tc.want)
		}
		if status, text := ask(t, public, tc.method, "/api/query", change); status != http.StatusOK {
			t.Errorf("%s, at the public server: %d %s", name, status, text)
		}
	}
}
