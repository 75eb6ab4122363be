package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/tlsfiles"
	"github.com/quorate/quorate/internal/testing/testcerts"
)

const (
	siteName  = "quorate.example.org"
	serverTLS = "tls_server_config:\n  cert_file: cert.pem\n  key_file: key.pem\n"
	mutualTLS = serverTLS + "  client_ca_file: ca.pem\n  client_auth_type: RequireAndVerifyClientCert\n"
)

// site is a server with TLS, and its files.
type site struct {
	*Server
	dir string
	ca  *testcerts.Pair
	// sessions lets connect resume sessions, unless it is nil.
	sessions tls.ClientSessionCache
}

func serveSite(t *testing.T, content string, pair, ca *testcerts.Pair) *site {
	t.Helper()
	path := webConfig(t, content)
	s := &site{dir: filepath.Dir(path), ca: ca}
	pair.Write(t, s.path("cert.pem"), s.path("key.pem"))
	testcerts.WriteCertificates(t, s.path("ca.pem"), ca)
	s.Server = serve(t, Config{WebConfigFile: path}, echo())
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) status() tlsfiles.Status {
	status, _ := s.ReloadCertificates()
	return status
}

// connect sends a request on a new connection, with the client's certificate unless that is nil.
func (s *site) connect(t *testing.T, client *testcerts.Pair) (*tls.ConnectionState, error) {
	t.Helper()
	c := &tls.Config{ServerName: siteName, RootCAs: tlsfiles.Pool([]*x509.Certificate{s.ca.Certificate}), ClientSessionCache: s.sessions}
	if client != nil {
		pair, err := tls.X509KeyPair(client.CertPEM, client.KeyPEM)
		require.NoError(t, err)
		c.Certificates = []tls.Certificate{pair}
	}
	transport := &http.Transport{TLSClientConfig: c, ForceAttemptHTTP2: true, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: transport}).Get("https://" + s.Address() + "/write")
	if err != nil {
		return nil, err
	}
	return answer.TLS, answer.Body.Close()
}

func TestARenewedCertificateIsServedOnlyIfItWorks(t *testing.T) {
	ca := testcerts.NewCA(t)
	old := ca.Issue(t, siteName, testcerts.Valid(-time.Hour, 48*time.Hour))
	for name, c := range map[string]struct {
		renewed  *testcerts.Pair
		rejected string
	}{
		"the same name":    {ca.Issue(t, siteName), ""},
		"for clients only": {ca.Issue(t, siteName, testcerts.Only(x509.ExtKeyUsageClientAuth)), "serverAuth"},
		"the old key":      {&testcerts.Pair{CertPEM: ca.Issue(t, siteName).CertPEM, KeyPEM: old.KeyPEM}, "does not match"},
	} {
		t.Run(name, func(t *testing.T) {
			s := serveSite(t, serverTLS, old, ca)
			c.renewed.Write(t, s.path("cert.pem"), s.path("key.pem"))
			state, err := s.connect(t, nil)
			require.NoError(t, err)
			want := old
			if c.rejected == "" {
				want = c.renewed
				require.NoError(t, s.status().Rejected)
			} else {
				require.ErrorContains(t, s.status().Rejected, c.rejected)
			}
			require.NoError(t, s.status().InUse)
			require.Equal(t, want.Certificate.Raw, state.PeerCertificates[0].Raw)
			require.Equal(t, want.Certificate.NotAfter, s.status().Expiry.At)
		})
	}
}

func TestTheNamesOfACertificateChangeWithoutARestart(t *testing.T) {
	ca := testcerts.NewCA(t)
	s := serveSite(t, serverTLS, ca.Issue(t, "placeholder.example.org"), ca)
	ca.Issue(t, siteName).Write(t, s.path("cert.pem"), s.path("key.pem"))
	_, err := s.connect(t, nil)
	require.NoError(t, err)
}

func TestABadRenewalLetsNoOtherClientIn(t *testing.T) {
	ca, next := testcerts.NewCA(t), testcerts.NewCA(t)
	s := serveSite(t, mutualTLS+"  client_allowed_sans: [app]\n", ca.Issue(t, siteName), ca)
	admits := func(client *testcerts.Pair) bool {
		_, err := s.connect(t, client)
		return err == nil
	}
	require.True(t, admits(ca.Issue(t, "app")))
	require.False(t, admits(ca.Issue(t, "other")))
	require.False(t, admits(nil))

	require.NoError(t, os.Remove(s.path("ca.pem")))
	require.ErrorContains(t, s.status().InUse, "ca.pem")
	require.False(t, admits(ca.Issue(t, "app")))
	testcerts.WriteCertificates(t, s.path("ca.pem"))
	require.ErrorContains(t, s.status().InUse, "ca.pem has no certificate")
	require.False(t, admits(ca.Issue(t, "app")))

	require.NoError(t, os.Remove(s.path("key.pem")))
	testcerts.WriteCertificates(t, s.path("ca.pem"), next)
	require.False(t, admits(ca.Issue(t, "app")))
	require.True(t, admits(next.Issue(t, "app")))

	require.NoError(t, os.WriteFile(s.path("web.yml"), []byte("# half written"), 0o600))
	require.False(t, admits(nil))
}

func TestAWebConfigurationThatNamesAMissingCertificateIsReported(t *testing.T) {
	ca := testcerts.NewCA(t)
	s := serveSite(t, serverTLS, ca.Issue(t, siteName), ca)
	require.NoError(t, os.WriteFile(s.path("web.yml"), []byte("tls_server_config: {cert_file: new.pem, key_file: key.pem}"), 0o600))
	require.ErrorContains(t, s.status().Rejected, "new.pem")
	state, err := s.connect(t, nil)
	require.NoError(t, err)
	require.Equal(t, "h2", state.NegotiatedProtocol)
}

func TestInlineCertificatesAndOptionsOfTheWebConfiguration(t *testing.T) {
	ca, clients := testcerts.NewCA(t), testcerts.NewCA(t, testcerts.Valid(-time.Hour, 48*time.Hour))
	pair := ca.Issue(t, siteName)
	const content = "tls_server_config: {cert: %q, key: %q, client_ca: %q, client_auth_type: RequireAndVerifyClientCert, max_version: TLS12}\n" +
		"http_server_config: {http2: false}"
	s := serveSite(t, fmt.Sprintf(content, pair.CertPEM, pair.KeyPEM, clients.CertPEM), pair, ca)
	state, err := s.connect(t, clients.Issue(t, "app"))
	require.NoError(t, err)
	require.Equal(t, "http/1.1", state.NegotiatedProtocol)
	require.EqualValues(t, tls.VersionTLS12, state.Version)
	require.Equal(t, tlsfiles.Status{Expiry: tlsfiles.Expiry{At: clients.Certificate.NotAfter, Path: s.path("web.yml"), CA: true}}, s.status())
}

func TestAClientThatIsShutOutCannotResumeItsSession(t *testing.T) {
	const onlyApp = mutualTLS + "  client_allowed_sans: [app]\n"
	for name, c := range map[string]struct{ before, file, after string }{
		"its CA is withdrawn":   {mutualTLS, "ca.pem", string(testcerts.NewCA(t).CertPEM)},
		"its name is withdrawn": {onlyApp, "web.yml", strings.Replace(onlyApp, "[app]", "[other]", 1)},
		"names are introduced":  {mutualTLS, "web.yml", strings.Replace(onlyApp, "[app]", "[other]", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			ca := testcerts.NewCA(t)
			s, client := serveSite(t, c.before, ca.Issue(t, siteName), ca), ca.Issue(t, "app")
			s.sessions = tls.NewLRUClientSessionCache(1)
			_, err := s.connect(t, client)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(s.path(c.file), []byte(c.after), 0o600))
			_, err = s.connect(t, client)
			require.Error(t, err)
		})
	}
}

func TestADeletedFileOfClientCAsWouldFailARestart(t *testing.T) {
	ca := testcerts.NewCA(t)
	s := serveSite(t, mutualTLS, ca.Issue(t, siteName), ca)
	require.NoError(t, os.Remove(s.path("ca.pem")))
	require.ErrorContains(t, s.status().Rejected, "ca.pem")

	// A server starts with these.
	for _, text := range [][]byte{{}, slices.Concat(ca.CertPEM, ca.CertPEM[:99])} {
		require.NoError(t, os.WriteFile(s.path("ca.pem"), text, 0o600))
		require.Error(t, s.status().InUse)
		require.NoError(t, s.status().Rejected)
	}
}

func TestAWebConfigurationThatLosesItsCertificatesIsReported(t *testing.T) {
	ca := testcerts.NewCA(t)
	s := serveSite(t, serverTLS, ca.Issue(t, siteName), ca)
	require.NoError(t, os.WriteFile(s.path("web.yml"), []byte("# half written"), 0o600))
	_, err := s.connect(t, nil)
	require.Error(t, err)
	require.ErrorContains(t, s.status().InUse, "no longer has certificates")
}

func TestAFaultOfTheClientsCAsIsLoggedAsOneInUse(t *testing.T) {
	ca, path := testcerts.NewCA(t), webConfig(t, mutualTLS)
	s := &site{dir: filepath.Dir(path)}
	ca.Issue(t, siteName).Write(t, s.path("cert.pem"), s.path("key.pem"))
	for name, spoil := range map[string]func(string) error{"deleted": os.Remove, "emptied": func(p string) error { return os.Truncate(p, 0) }} {
		testcerts.WriteCertificates(t, s.path("ca.pem"), ca)
		var log strings.Builder
		file, err := openWebFile(path, slog.New(slog.NewTextHandler(&log, nil)))
		require.NoError(t, err)
		followed, err := openWebTLS(file)
		require.NoError(t, err)
		require.NoError(t, spoil(s.path("ca.pem")))
		for range 2 {
			followed.reload(&file.current.Load().TLS)
		}
		require.Equal(t, 1, strings.Count(log.String(), "level=ERROR"), name)
		require.NotContains(t, log.String(), "stay in use", name)
	}
}
