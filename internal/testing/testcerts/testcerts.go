// Package testcerts issues certificates for tests.
package testcerts

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Pair is a certificate with its key.
type Pair struct {
	Certificate     *x509.Certificate
	CertPEM, KeyPEM []byte
	key             ed25519.PrivateKey
}

// Option changes a certificate before it is signed. Without any, it is valid for a year and for every usage.
type Option func(*x509.Certificate)

// Valid sets the period of validity, relative to now.
func Valid(from, until time.Duration) Option {
	return func(c *x509.Certificate) {
		c.NotBefore = time.Now().Add(from)
		c.NotAfter = time.Now().Add(until)
	}
}

// Only restricts a certificate to one usage.
func Only(usage x509.ExtKeyUsage) Option {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

// NewCA returns an authority that has signed itself.
func NewCA(t testing.TB, options ...Option) *Pair {
	t.Helper()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	return sign(t, nil, template, options)
}

// Issue returns a certificate for a DNS name that p has signed.
func (p *Pair) Issue(t testing.TB, name string, options ...Option) *Pair {
	t.Helper()
	return sign(t, p, &x509.Certificate{DNSNames: []string{name}}, options)
}

func sign(t testing.TB, ca *Pair, template *x509.Certificate, options []Option) *Pair {
	t.Helper()
	Valid(-time.Hour, 365*24*time.Hour)(template)
	for _, change := range options {
		change(template)
	}
	public, key, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	if ca == nil {
		ca = &Pair{Certificate: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Certificate, public, ca.key)
	require.NoError(t, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	return &Pair{
		Certificate: certificate, key: key,
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}),
	}
}

// Write writes the certificate and the key.
func (p *Pair) Write(t testing.TB, certFile, keyFile string) {
	t.Helper()
	WriteCertificates(t, certFile, p)
	require.NoError(t, os.WriteFile(keyFile, p.KeyPEM, 0o600))
}

// WriteCertificates writes a chain, or a list of CAs.
func WriteCertificates(t testing.TB, path string, pairs ...*Pair) {
	t.Helper()
	var text []byte
	for _, p := range pairs {
		text = append(text, p.CertPEM...)
	}
	require.NoError(t, os.WriteFile(path, text, 0o600))
}
