package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testserver"
)

// authority signs certificates for tests.
type authority struct {
	t           *testing.T
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	signed := a.sign(template)
	a.key, a.certificate = signed.PrivateKey.(*ecdsa.PrivateKey), signed.Leaf
	return a
}

// sign signs a certificate for an hour; that of the authority signs itself.
func (a *authority) sign(template *x509.Certificate) tls.Certificate {
	a.t.Helper()
	return a.signUntil(template, time.Now().Add(time.Hour))
}

func (a *authority) signUntil(template *x509.Certificate, expiry time.Time) tls.Certificate {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template.SerialNumber, template.NotAfter = big.NewInt(time.Now().UnixNano()), expiry
	parent, signer := a.certificate, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// client returns a certificate with a common name, or none.
func (a *authority) client(name string) []tls.Certificate {
	a.t.Helper()
	if name == "" {
		return nil
	}
	return []tls.Certificate{a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})}
}

// webConfig writes a web configuration with TLS and returns its path.
func (a *authority) webConfig() string {
	a.t.Helper()
	dir := a.t.TempDir()
	server := a.sign(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	key, err := x509.MarshalPKCS8PrivateKey(server.PrivateKey)
	if err != nil {
		a.t.Fatal(err)
	}
	for name, content := range map[string][]byte{
		"ca.pem":     pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw}),
		"server.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate[0]}),
		"server.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"web.yml":    []byte("tls_server_config: {cert_file: server.pem, key_file: server.key, client_ca_file: ca.pem, client_auth_type: VerifyClientCertIfGiven}\n"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			a.t.Fatal(err)
		}
	}
	return filepath.Join(dir, "web.yml")
}

func TestACertificateStandsForAToken(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	for _, required := range []bool{false, true} {
		s := testserver.Settings(t.TempDir())
		s.HTTP.WebConfigFile, s.Access.Required = ca.webConfig(), required
		n := startNode(t, s)
		if secret := n.createToken(t, "app", "write", "all_tenants=true&certificate=app"); secret != "" {
			t.Errorf("the token has the secret %q, although it has a certificate", secret)
		}
		others := http.StatusOK
		if required {
			others = http.StatusUnauthorized
		}
		for name, want := range map[string]int{"": others, "app": http.StatusForbidden, "other": others} {
			roots := x509.NewCertPool()
			roots.AddCert(ca.certificate)
			transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: ca.client(name), MinVersion: tls.VersionTLS12}}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("https://%s/api/v1/query?query=1", n.HTTPAddr()), http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			answer, err := transport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if answer.StatusCode != want || answer.ProtoMajor != 2 {
				t.Errorf("tokens required: %t, certificate %q: %d over %s, want %d over HTTP/2", required, name, answer.StatusCode, answer.Proto, want)
			}
			transport.CloseIdleConnections()
		}
	}
}
