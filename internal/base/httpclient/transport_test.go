package httpclient

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testcerts"
)

func poolOf(ca *testcerts.Pair) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate)
	return pool
}

func certificateOf(t *testing.T, pair *testcerts.Pair) *tls.Certificate {
	t.Helper()
	certificate, err := tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)
	require.NoError(t, err)
	return &certificate
}

func forLoopback(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)} }

// countCertificates answers with the number of the client's certificates, or redirects to the parameter to.
func countCertificates(w http.ResponseWriter, r *http.Request) {
	if to := r.URL.Query().Get("to"); to != "" {
		http.Redirect(w, r, to, http.StatusTemporaryRedirect)
		return
	}
	fmt.Fprint(w, len(r.TLS.PeerCertificates))
}

func serveTLS(t *testing.T, pair *testcerts.Pair, config *tls.Config, http2 bool) string {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(countCertificates))
	config.Certificates = []tls.Certificate{*certificateOf(t, pair)}
	server.TLS, server.EnableHTTP2, server.Config.ErrorLog = config, http2, slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

func TestARejectedClientLearnsWhyAtOnce(t *testing.T) {
	ca, body := testcerts.NewCA(t), make([]byte, 8<<20)
	for name, c := range map[string]struct {
		certificate *tls.Certificate
		says        string
	}{
		"no certificate": {nil, adviceRequired},
		"another CA":     {certificateOf(t, testcerts.NewCA(t).Issue(t, "tool")), adviceRejected},
		"expired":        {certificateOf(t, ca.Issue(t, "tool", testcerts.Valid(-2*time.Hour, -time.Hour))), adviceRejected},
		"only a server":  {certificateOf(t, ca.Issue(t, "tool", testcerts.Only(x509.ExtKeyUsageServerAuth))), adviceRejected},
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			for _, http2 := range []bool{false, true} {
				t.Run(fmt.Sprint(name, " ", tls.VersionName(version), " HTTP/2=", http2), func(t *testing.T) {
					config := &tls.Config{MaxVersion: version, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: poolOf(ca)}
					server := serveTLS(t, ca.Issue(t, "server", forLoopback), config, http2)
					_, err := Config{Roots: poolOf(ca), Certificate: c.certificate}.Client().Post(server, "", bytes.NewReader(body))
					require.ErrorIs(t, err, ErrTLS)
					require.ErrorContains(t, err, c.says)
				})
			}
		}
	}
}

func TestAServerThatIsNotTrustedIsExplained(t *testing.T) {
	ca := testcerts.NewCA(t)
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	with := func(pair *testcerts.Pair) string { return serveTLS(t, pair, new(tls.Config), false) }
	for name, c := range map[string]struct{ server, says string }{
		"another CA":   {with(testcerts.NewCA(t).Issue(t, "server", forLoopback)), "by --ca-file"},
		"another name": {with(ca.Issue(t, "server")), "must have a name"},
		"expired":      {with(ca.Issue(t, "server", forLoopback, testcerts.Valid(-2*time.Hour, -time.Hour))), "clock"},
		"no TLS":       {"https://" + plain.Listener.Addr().String(), "try http://"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Config{Roots: poolOf(ca)}.Client().Get(c.server)
			require.ErrorIs(t, err, ErrTLS)
			require.ErrorContains(t, err, c.says)
		})
	}
}

func TestARejectionByTheVerifierOfMacOSAsksForTheCA(t *testing.T) {
	rejection := &tls.CertificateVerificationError{Err: errors.New("x509: “server” certificate is not standards compliant")}
	require.ErrorContains(t, new(transport).explain(rejection), "by --ca-file")
}

func TestABrokenConnectionMayBeRetried(t *testing.T) {
	ca := testcerts.NewCA(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{*certificateOf(t, ca.Issue(t, "server", forLoopback))}, ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	_, err := Config{Roots: poolOf(ca)}.Client().Get(server.URL)
	require.Error(t, err)
	require.NotErrorIs(t, err, ErrTLS)
}

func TestOnlyTheGivenServerGetsTheCertificate(t *testing.T) {
	ca := testcerts.NewCA(t)
	start := func() string {
		return serveTLS(t, ca.Issue(t, "server", forLoopback), &tls.Config{ClientAuth: tls.RequestClientCert}, true)
	}
	own, other, plain := start(), start(), httptest.NewServer(http.HandlerFunc(countCertificates))
	defer plain.Close()
	config := Config{Roots: poolOf(ca), Certificate: certificateOf(t, ca.Issue(t, "tool"))}
	for name, c := range map[string]struct {
		client       *http.Client
		target, gets string
	}{
		"the server":              {config.Client(), own, "1"},
		"another of its paths":    {config.Client(), own + "?to=/moved", "1"},
		"from HTTP to HTTPS":      {config.Client(), plain.URL + "?to=" + own, "1"},
		"another server":          {config.Client(), own + "?to=" + other, "0"},
		"a path of another":       {config.Client(), own + "?to=" + other + "?to=/moved", "0"},
		"the source of an import": {config.SourceClient(), other, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := c.client.Get(c.target)
			require.NoError(t, err)
			defer resp.Body.Close()
			count, err := io.ReadAll(resp.Body)
			require.NoError(t, err)
			require.Equal(t, c.gets, string(count))
		})
	}
}
