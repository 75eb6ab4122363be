package main

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testcerts"
)

// privateServer returns the URL of a server with a private CA, whose errors name the certificate of the client.
// It changes to a directory with ca.pem, me.pem, me.key, both.pem, and other.pem and other.key of another CA.
func privateServer(t *testing.T, clients tls.ClientAuthType) string {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, variable := range []string{caFileVariable, certFileVariable, keyFileVariable} {
		t.Setenv(variable, "")
	}
	ca := testcerts.NewCA(t)
	me := ca.Issue(t, "me")
	testcerts.WriteCertificates(t, "ca.pem", ca)
	me.Write(t, "me.pem", "me.key")
	testcerts.NewCA(t).Issue(t, "other").Write(t, "other.pem", "other.key")
	require.NoError(t, os.WriteFile("both.pem", slices.Concat(me.CertPEM, me.KeyPEM), 0o600))
	require.NoError(t, os.WriteFile("samples.txt", []byte("m 1 1795219200\n# EOF\n"), 0o600))

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := "nobody"
		if len(r.TLS.PeerCertificates) > 0 {
			name = r.TLS.PeerCertificates[0].DNSNames[0]
		}
		http.Error(w, `{"status":"error","error":"the client is `+name+`"}`, http.StatusForbidden)
	}))
	own := ca.Issue(t, "server", func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)} })
	certificate, err := tls.X509KeyPair(own.CertPEM, own.KeyPEM)
	require.NoError(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: clients, ClientCAs: x509.NewCertPool()}
	server.TLS.ClientCAs.AddCert(ca.Certificate)
	server.EnableHTTP2, server.Config.ErrorLog = true, slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// checkTLSFlags runs a command against a server that requires client certificates.
func checkTLSFlags(t *testing.T, command string) {
	t.Helper()
	server := privateServer(t, tls.RequireAndVerifyClientCert)
	for name, c := range map[string]struct{ flags, variables, says string }{
		"flags":                {flags: "--ca-file=ca.pem --cert-file=me.pem --key-file=me.key", says: "the client is me"},
		"variables":            {variables: "CA_FILE=ca.pem CERT_FILE=me.pem KEY_FILE=me.key", says: "the client is me"},
		"flags over variables": {"--ca-file=ca.pem --cert-file=both.pem", "CA_FILE=none CERT_FILE=other.pem KEY_FILE=other.key", "the client is me"},
		"no CA":                {says: "by --ca-file"},
		"no certificate":       {flags: "--ca-file=ca.pem", says: "give it by --cert-file and --key-file"},
		"another certificate":  {flags: "--ca-file=ca.pem --cert-file=other.pem --key-file=other.key", says: "rejects the certificate of --cert-file"},
	} {
		t.Run(name, func(t *testing.T) {
			for assignment := range strings.FieldsSeq(c.variables) {
				variable, value, _ := strings.Cut(assignment, "=")
				t.Setenv("QUORATE_"+variable, value)
			}
			var stdout, stderr output
			err := run(t.Context(), strings.Fields(strings.ReplaceAll(command+" --url=SERVER ", "SERVER", server)+c.flags), &stdout, &stderr, exitInTest)
			require.ErrorContains(t, err, c.says)
			require.NotRegexp(t, "retrying|waiting:|gave up", stderr.String()+err.Error())
		})
	}
}

func TestCtlReachesAServerWithAPrivateCA(t *testing.T) {
	for _, command := range []string{"ctl status", "ctl ready", "ctl nodes ok-to-stop --wait --timeout=2s"} {
		t.Run(command, func(t *testing.T) { checkTLSFlags(t, command) })
	}
}

func TestUnusableTLSFilesAreNamed(t *testing.T) {
	server := privateServer(t, tls.NoClientCert)
	for flags, says := range map[string]string{
		"--ca-file=none":                          "--ca-file: open none: no such file",
		"--ca-file=me.key":                        "--ca-file: me.key has no certificate",
		"--key-file=me.key":                       "--key-file needs --cert-file",
		"--cert-file=me.pem":                      "--cert-file without --key-file",
		"--cert-file=me.pem --key-file=other.key": "--cert-file and --key-file: tls: private key does not match",
	} {
		_, err := tool(t, strings.Fields("ctl status --url="+server+" "+flags)...)
		require.ErrorContains(t, err, says)
		require.Equal(t, exitUsage, exitCode(err), flags)
	}
	t.Setenv(certFileVariable, "me.pem")
	t.Setenv(keyFileVariable, "-----BEGIN PRIVATE KEY-----\nhush")
	_, err := tool(t, "ctl", "status", "--url="+server)
	require.ErrorContains(t, err, "QUORATE_KEY_FILE")
	require.NotContains(t, err.Error(), "hush")
}

func TestASuggestedCommandHasTheTLSFlags(t *testing.T) {
	flags := adminFlags{ctlFlags: ctlFlags{tlsFlags: tlsFlags{CAFile: "ca.pem", CertFile: "me.pem", KeyFile: "me.key"}}}
	require.Contains(t, flags.withFlags("quorate ctl status"), "--ca-file=ca.pem --cert-file=me.pem --key-file=me.key status")
}
