package node

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/instruments"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/problems"
)

// certificates exports when the certificates of a node's listeners expire. Listeners follow
// changes of their files, so each scrape reads the files again.
type certificates struct{ settings config.Config }

var certificateExpiry = prometheus.NewDesc("quorate_certificate_expiry_timestamp_seconds",
	"When the certificate of a listener expires, or the last authority for its clients' certificates if that is earlier. 0 if the files cannot be read.", []string{"listener"}, nil)

// Describe sends the metric's description.
func (c certificates) Describe(to chan<- *prometheus.Desc) { to <- certificateExpiry }

// Collect sends the metric for each listener with TLS. An unreadable file is no error here:
// the listener itself reports it.
func (c certificates) Collect(to chan<- prometheus.Metric) {
	for listener, e := range c.read() {
		value := 0.0
		if !e.at.IsZero() {
			value = float64(e.at.Unix())
		}
		to <- instruments.Constant(certificateExpiry, prometheus.GaugeValue, value, listener)
	}
}

// report adds the certificates to a report.
func (c certificates) report(r *problems.Report) {
	r.Certificates, r.CertificateFiles = make(map[string]time.Time), make(map[string]problems.CertificateFile)
	for listener, e := range c.read() {
		r.Certificates[listener], r.CertificateFiles[listener] = e.at, problems.CertificateFile{Path: e.path, CA: e.ca}
	}
}

// expiry is when a certificate in a file expires. The time is zero if the file cannot be read.
type expiry struct {
	at   time.Time
	path string
	ca   bool
}

func (e expiry) compare(other expiry) int { return e.at.Compare(other.at) }

// read returns the next expiry of each listener with TLS.
func (c certificates) read() map[string]expiry {
	all := make(map[string]expiry)
	if path := c.settings.HTTP.WebConfigFile; config.WebConfigHasTLS(path) {
		all["http"] = slices.MinFunc(webExpiries(path), expiry.compare)
	}
	if p := c.settings.Peer; p.CertFile != "" {
		all["peer"] = slices.MinFunc(append(readExpiries(p.CertFile), lastCA(readExpiries(p.CAFile))), expiry.compare)
	}
	return all
}

// lastCA ignores a CA that has expired beside a valid one: it may just have been replaced.
func lastCA(pool []expiry) expiry {
	last := slices.MaxFunc(pool, expiry.compare)
	last.ca = true
	return last
}

// webExpiries returns the expiries of the chain in a web configuration, and of its CA for clients.
func webExpiries(path string) []expiry {
	var c struct {
		TLS struct {
			Cert     string `yaml:"cert"`
			CertFile string `yaml:"cert_file"`
			CA       string `yaml:"client_ca"`
			CAFile   string `yaml:"client_ca_file"`
		} `yaml:"tls_server_config"`
	}
	if text, err := os.ReadFile(path); err != nil || yaml.Unmarshal(text, &c) != nil {
		return []expiry{{path: path}}
	}
	read := func(file, inline string) []expiry {
		switch {
		case file == "":
			return expiries(path, []byte(inline))
		case filepath.IsAbs(file):
			return readExpiries(file)
		}
		return readExpiries(filepath.Join(filepath.Dir(path), file))
	}
	all := read(c.TLS.CertFile, c.TLS.Cert)
	if c.TLS.CAFile != "" || c.TLS.CA != "" {
		all = append(all, lastCA(read(c.TLS.CAFile, c.TLS.CA)))
	}
	return all
}

func readExpiries(path string) []expiry {
	text, err := os.ReadFile(path)
	if err != nil {
		return []expiry{{path: path}}
	}
	return expiries(path, text)
}

// expiries returns at least one expiry for a chain in PEM. All certificates after the first are CAs.
func expiries(path string, text []byte) (chain []expiry) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return []expiry{{path: path}}
		}
		chain = append(chain, expiry{at: certificate.NotAfter, path: path, ca: len(chain) > 0})
	}
	if len(chain) == 0 {
		return []expiry{{path: path}}
	}
	return chain
}
