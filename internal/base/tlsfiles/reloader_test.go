package tlsfiles

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testcerts"
)

const day = 24 * time.Hour

// listener is a server with its files.
type listener struct {
	*Reloader
	files Files
	log   strings.Builder
}

func listen(t *testing.T, pair, ca *testcerts.Pair) *listener {
	t.Helper()
	dir := t.TempDir()
	file := func(name string) File { return File{Path: filepath.Join(dir, name)} }
	l := &listener{files: Files{Cert: file("cert.pem"), Key: file("key.pem"), CA: file("ca.pem")}}
	l.renew(t, pair)
	testcerts.WriteCertificates(t, l.files.CA.Path, ca)
	var err error
	l.Reloader, err = Open(l.files)
	require.NoError(t, err)
	return l
}

func (l *listener) renew(t *testing.T, pair *testcerts.Pair) {
	t.Helper()
	pair.Write(t, l.files.Cert.Path, l.files.Key.Path)
}

func (l *listener) reload() Status {
	try := func(b *Bundle) error { return cmp.Or(b.CheckLeaf(x509.ExtKeyUsageServerAuth), b.CheckCAs()) }
	return l.Reload(l.files, try, slog.New(slog.NewTextHandler(&l.log, nil)))
}

func TestFilesThatWouldNotWorkReplaceNothing(t *testing.T) {
	ca := testcerts.NewCA(t)
	old, good := ca.Issue(t, "a", testcerts.Valid(-day, day)), ca.Issue(t, "a")
	expired, early := ca.Issue(t, "a", testcerts.Valid(-2*day, -day)), ca.Issue(t, "a", testcerts.Valid(day, 2*day))
	client := ca.Issue(t, "a", testcerts.Only(x509.ExtKeyUsageClientAuth))
	for name, c := range map[string]struct {
		cert, key, ca []byte // nil removes the file
		want          string
	}{
		"expired":            {expired.CertPEM, expired.KeyPEM, ca.CertPEM, "cert.pem expired at"},
		"not yet valid":      {early.CertPEM, early.KeyPEM, ca.CertPEM, "cert.pem is not valid before"},
		"for clients only":   {client.CertPEM, client.KeyPEM, ca.CertPEM, "lacks the extended key usage serverAuth"},
		"the old key":        {good.CertPEM, old.KeyPEM, ca.CertPEM, "key.pem: tls: private key does not match"},
		"no key":             {good.CertPEM, nil, ca.CertPEM, "key.pem: no such file"},
		"half a certificate": {good.CertPEM[:99], good.KeyPEM, ca.CertPEM, "failed to find any PEM data"},
		"half a chain":       {slices.Concat(good.CertPEM, ca.CertPEM[:99]), good.KeyPEM, ca.CertPEM, "cert.pem ends within"},
		"half a second CA":   {good.CertPEM, good.KeyPEM, slices.Concat(ca.CertPEM, ca.CertPEM[:99]), "ca.pem ends within"},
		"no CA":              {good.CertPEM, good.KeyPEM, []byte{}, "ca.pem has no certificate"},
		"an expired CA":      {good.CertPEM, good.KeyPEM, expired.CertPEM, "ca.pem expired at"},
	} {
		t.Run(name, func(t *testing.T) {
			l := listen(t, old, ca)
			for file, text := range map[File][]byte{l.files.Cert: c.cert, l.files.Key: c.key, l.files.CA: c.ca} {
				require.NoError(t, os.Remove(file.Path))
				if text != nil {
					require.NoError(t, os.WriteFile(file.Path, text, 0o600))
				}
			}
			require.ErrorContains(t, l.reload().Rejected, c.want)
			require.NoError(t, l.reload().InUse)
			require.Equal(t, old.CertPEM, l.InUse().CertPEM)
			require.Equal(t, old.Certificate.NotAfter, l.Status().Expiry.At)
			require.Equal(t, 1, strings.Count(l.log.String(), "\n"), "lines of the log")

			l.renew(t, good)
			testcerts.WriteCertificates(t, l.files.CA.Path, ca)
			require.NoError(t, l.reload().Rejected)
			require.Equal(t, good.CertPEM, l.InUse().CertPEM)
		})
	}
}

func TestTheTrialsFollowTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := testcerts.NewCA(t)
		l := listen(t, ca.Issue(t, "a"), ca)
		l.renew(t, ca.Issue(t, "a", testcerts.Valid(day, 3*day)))
		require.Error(t, l.reload().Rejected)
		<-time.NewTimer(2 * day).C
		require.NoError(t, l.reload().Rejected)
		require.NoError(t, l.reload().InUse)
		<-time.NewTimer(2 * day).C
		require.ErrorContains(t, l.reload().InUse, "expired")
	})
}

func TestAFaultyPairIsUsedIfThereIsNoBetterOne(t *testing.T) {
	ca := testcerts.NewCA(t)
	l := listen(t, ca.Issue(t, "a", testcerts.Valid(-2*day, -day)), ca)
	require.ErrorContains(t, l.reload().InUse, "expired")
	l.renew(t, ca.Issue(t, "a", testcerts.Only(x509.ExtKeyUsageClientAuth)))
	require.ErrorContains(t, l.reload().InUse, "serverAuth")
	require.NoError(t, l.Status().Rejected)
}

func TestKeysThatNoHandshakeCanUse(t *testing.T) {
	require.ErrorContains(t, checkKey(&x509.Certificate{PublicKey: &rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), 511)}}), "512 bits")
	require.ErrorContains(t, checkKey(&x509.Certificate{PublicKey: &ecdsa.PublicKey{Curve: elliptic.P224()}}), "P-224")
}

func TestTheExpiryNamesTheCertificateThatEndsFirst(t *testing.T) {
	in := func(days time.Duration) time.Time { return time.Unix(1e9, 0).Add(days * day) }
	expiring := func(days ...time.Duration) (all []*x509.Certificate) {
		for _, d := range days {
			all = append(all, &x509.Certificate{NotAfter: in(d)})
		}
		return all
	}
	for name, c := range map[string]struct {
		chain, cas []*x509.Certificate
		want       Expiry
	}{
		"the leaf":              {expiring(1), expiring(9), Expiry{in(1), "cert", false}},
		"an intermediate":       {expiring(9, 4), nil, Expiry{in(4), "cert", true}},
		"the CA":                {expiring(7), expiring(2), Expiry{in(2), "ca", true}},
		"a CA that was renewed": {expiring(7), expiring(-1, 30), Expiry{in(7), "cert", false}},
		"only CAs":              {nil, expiring(-1, 3), Expiry{in(3), "ca", true}},
	} {
		t.Run(name, func(t *testing.T) {
			b := Bundle{Files: Files{Cert: File{Path: "cert"}, CA: File{Path: "ca"}}, Chain: c.chain, CAs: c.cas}
			require.Equal(t, c.want, b.expiry())
		})
	}
}
