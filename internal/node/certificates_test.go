package node

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
)

// writeCertificates writes certificates with the given lifetimes, and returns the path.
func writeCertificates(t *testing.T, ca *authority, lifetimes ...time.Duration) string {
	t.Helper()
	var text []byte
	for _, lifetime := range lifetimes {
		signed := ca.signUntil(&x509.Certificate{}, time.Now().Add(lifetime))
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed.Certificate[0]})...)
	}
	path := filepath.Join(t.TempDir(), "certificate.pem")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTheExpiryOfCertificatesIsExported(t *testing.T) {
	ca := newAuthority(t)
	day := 24 * time.Hour
	web := func(format string, args ...any) config.Config {
		path := filepath.Join(t.TempDir(), "web.yml")
		if err := os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600); err != nil {
			t.Fatal(err)
		}
		return config.Config{HTTP: config.HTTP{WebConfigFile: path}}
	}
	peer := func(cert, authorities string) config.Config {
		return config.Config{Peer: config.Peer{CertFile: cert, CAFile: authorities}}
	}
	inline, err := os.ReadFile(writeCertificates(t, ca, 5*day))
	if err != nil {
		t.Fatal(err)
	}
	relative := web("tls_server_config: {cert_file: web.pem, key_file: web.key}")
	if err := os.Link(writeCertificates(t, ca, 6*day), filepath.Join(filepath.Dir(relative.HTTP.WebConfigFile), "web.pem")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		settings config.Config
		listener string
		want     time.Duration // from now; 0 means that the metric is 0
	}{
		"no TLS":                        {web("basic_auth_users: {}"), "", 0},
		"the earliest of a chain":       {web("tls_server_config: {cert_file: %s}", writeCertificates(t, ca, 9*day, 4*day)), "http", 4 * day},
		"a relative path":               {relative, "http", 6 * day},
		"a certificate in the file":     {web("tls_server_config:\n  cert: |\n    %s", strings.ReplaceAll(string(inline), "\n", "\n    ")), "http", 5 * day},
		"a renewed CA for clients":      {web("tls_server_config: {cert_file: %s, client_ca_file: %s}", writeCertificates(t, ca, 9*day), writeCertificates(t, ca, -day, 3*day)), "http", 3 * day},
		"a CA for clients in the file":  {web("tls_server_config: {cert_file: %s, client_ca: %q}", writeCertificates(t, ca, 9*day), inline), "http", 5 * day},
		"a file that is missing":        {web("tls_server_config: {cert_file: missing.pem}"), "http", 0},
		"a file without a certificate":  {peer(relative.HTTP.WebConfigFile, writeCertificates(t, ca, day)), "peer", 0},
		"an authority that was renewed": {peer(writeCertificates(t, ca, 7*day), writeCertificates(t, ca, -day, 30*day)), "peer", 7 * day},
		"an authority that ends first":  {peer(writeCertificates(t, ca, 7*day), writeCertificates(t, ca, 2*day)), "peer", 2 * day},
	} {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(certificates{c.settings})
		if c.listener == "" {
			if n, err := testutil.GatherAndCount(registry); n != 0 || err != nil {
				t.Errorf("%s: %d metrics, %v", name, n, err)
			}
			continue
		}
		families, err := registry.Gather()
		if err != nil || len(families) != 1 || len(families[0].GetMetric()) != 1 {
			t.Errorf("%s: gathered %v, %v", name, families, err)
			continue
		}
		metric := families[0].GetMetric()[0]
		if got := metric.GetLabel()[0].GetValue(); got != c.listener {
			t.Errorf("%s: it is of the listener %q", name, got)
		}
		left := time.Until(time.Unix(int64(metric.GetGauge().GetValue()), 0))
		if c.want == 0 && metric.GetGauge().GetValue() != 0 || c.want != 0 && (left > c.want || left < c.want-time.Hour) {
			t.Errorf("%s: it expires in %v, want %v", name, left, c.want)
		}
	}
}

func TestTheReportNamesTheCertificateThatExpiresFirst(t *testing.T) {
	ca := newAuthority(t)
	soon, late, chain := writeCertificates(t, ca, time.Hour), writeCertificates(t, ca, 9*time.Hour), writeCertificates(t, ca, 9*time.Hour, time.Hour)
	for want, peer := range map[problems.CertificateFile]config.Peer{
		{Path: soon}:                    {CertFile: soon, CAFile: late},
		{Path: soon, CA: true}:          {CertFile: late, CAFile: soon},
		{Path: chain, CA: true}:         {CertFile: chain, CAFile: late},
		{Path: "missing.pem", CA: true}: {CertFile: soon, CAFile: "missing.pem"},
	} {
		var r problems.Report
		certificates{config.Config{Peer: peer}}.report(&r)
		if got := r.CertificateFiles["peer"]; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
