package node

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/instruments"
	"github.com/quorate/quorate/internal/config"
)

// certificates exports when the certificates of a node's listeners expire. Listeners follow
// changes of their files, so each scrape reads the files again.
type certificates struct{ settings config.Config }

var certificateExpiry = prometheus.NewDesc("quorate_certificate_expiry_timestamp_seconds",
	"When the certificate of a listener expires, or the last authority for the certificates of other nodes if that is earlier. 0 if the files cannot be read.", []string{"listener"}, nil)

// Describe sends the metric's description.
func (c certificates) Describe(to chan<- *prometheus.Desc) { to <- certificateExpiry }

// Collect sends the metric for each listener with TLS. An unreadable file is no error here:
// the listener itself reports it.
func (c certificates) Collect(to chan<- prometheus.Metric) {
	c.each(func(listener string, expiry time.Time, err error) {
		value := 0.0
		if err == nil {
			value = float64(expiry.Unix())
		}
		to <- instruments.Constant(certificateExpiry, prometheus.GaugeValue, value, listener)
	})
}

// each reads when the certificate of each listener with TLS expires.
func (c certificates) each(send func(listener string, expiry time.Time, err error)) {
	if path := c.settings.HTTP.WebConfigFile; config.WebConfigHasTLS(path) {
		expiry, err := webExpiry(path)
		send("http", expiry, err)
	}
	if c.settings.Peer.CertFile != "" {
		expiry, err := peerExpiry(c.settings.Peer)
		send("peer", expiry, err)
	}
}

// webExpiry returns when the certificate of a web configuration expires.
func webExpiry(path string) (time.Time, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return time.Time{}, err
	}
	var c struct {
		TLS struct {
			Cert     string `yaml:"cert"`
			CertFile string `yaml:"cert_file"`
		} `yaml:"tls_server_config"`
	}
	if err := yaml.Unmarshal(text, &c); err != nil {
		return time.Time{}, err
	}
	if c.TLS.CertFile == "" {
		first, _, err := expiries([]byte(c.TLS.Cert))
		return first, err
	}
	if !filepath.IsAbs(c.TLS.CertFile) {
		c.TLS.CertFile = filepath.Join(filepath.Dir(path), c.TLS.CertFile)
	}
	first, _, err := readExpiries(c.TLS.CertFile)
	return first, err
}

// peerExpiry returns when connections between nodes will fail. An authority that has
// expired beside a valid one does no harm: it may just have been replaced.
func peerExpiry(p config.Peer) (time.Time, error) {
	own, _, err := readExpiries(p.CertFile)
	_, authority, caErr := readExpiries(p.CAFile)
	if authority.Before(own) {
		own = authority
	}
	return own, errors.Join(err, caErr)
}

func readExpiries(path string) (first, last time.Time, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return first, last, err
	}
	if first, last, err = expiries(text); err != nil {
		return first, last, fmt.Errorf("%s: %w", path, err)
	}
	return first, last, nil
}

// expiries returns when the first and the last of the certificates in a PEM text expire.
func expiries(text []byte) (first, last time.Time, err error) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return first, last, err
		}
		if first.IsZero() || certificate.NotAfter.Before(first) {
			first = certificate.NotAfter
		}
		if certificate.NotAfter.After(last) {
			last = certificate.NotAfter
		}
	}
	if last.IsZero() {
		return first, last, errors.New("no certificate")
	}
	return first, last, nil
}
