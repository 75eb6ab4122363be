package httpserver

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"

	"github.com/prometheus/common/config"
	"github.com/prometheus/exporter-toolkit/web"

	"github.com/quorate/quorate/internal/base/tlsfiles"
)

// webTLS follows the certificates that a web configuration names. The pair and the clients' CAs are
// reloaded separately, so that a bad renewal never keeps a withdrawn CA trusted.
type webTLS struct {
	file            *webFile
	pair, clientCAs *tlsfiles.Reloader
}

// openWebTLS returns nil if the file asks for plain HTTP.
func openWebTLS(file *webFile) (t *webTLS, err error) {
	settings := &file.current.Load().TLS
	if !settings.IsEnabled() {
		return nil, nil
	}
	t = &webTLS{file: file}
	pair, clientCAs := t.filesOf(settings)
	if t.pair, err = tlsfiles.Open(pair); err != nil {
		return nil, err
	}
	if t.clientCAs, err = tlsfiles.Open(clientCAs); err != nil {
		return nil, err
	}
	t.reload(settings)
	return t, nil
}

// filesOf prefers a path to an inline text, as the toolkit does.
func (t *webTLS) filesOf(c *web.TLSConfig) (pair, clientCAs tlsfiles.Files) {
	source := func(path, inline string) tlsfiles.File {
		if path == "" && inline != "" {
			return tlsfiles.File{Path: t.file.path, Inline: inline}
		}
		return tlsfiles.File{Path: path}
	}
	pair = tlsfiles.Files{Cert: source(c.TLSCertPath, c.TLSCert), Key: source(c.TLSKeyPath, string(c.TLSKey))}
	return pair, tlsfiles.Files{CA: source(c.ClientCAs, c.ClientCAsText)}
}

func (t *webTLS) reload(settings *web.TLSConfig) {
	pair, clientCAs := t.filesOf(settings)
	t.pair.Reload(pair, t.tryPair, t.file.logger)
	t.clientCAs.Reload(clientCAs, (*tlsfiles.Bundle).CheckCAs, t.file.logger)
}

// tryPair returns why clients would reject a pair. A server cannot know which CAs they trust, or which
// of its names they use. So it misses a wrong CA, and a certificate that keeps only an unused name.
func (t *webTLS) tryPair(b *tlsfiles.Bundle) error {
	if err := b.CheckLeaf(x509.ExtKeyUsageServerAuth); err != nil {
		return err
	}
	old, renewed := t.pair.InUse().Chain[0], b.Chain[0]
	if len(hostsOf(old)) == 0 || coversAHostOf(renewed, old) || coversAHostOf(old, renewed) { // either may have a wildcard
		return nil
	}
	return fmt.Errorf("the certificate in %s is for %q, and clients expect one of %q; a change of all names needs a restart",
		b.Files.Cert.Path, hostsOf(renewed), hostsOf(old))
}

func hostsOf(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

func coversAHostOf(c, other *x509.Certificate) bool {
	return slices.ContainsFunc(hostsOf(other), func(host string) bool {
		return slices.Contains(c.DNSNames, host) || c.VerifyHostname(host) == nil
	})
}

// handshakeConfig returns the configuration for one new connection. As in Prometheus, it reads the files.
func (t *webTLS) handshakeConfig() (*tls.Config, error) {
	content, _ := t.file.reread() // the error is logged, and the last valid content applies
	settings := content.TLS
	if !settings.IsEnabled() {
		return nil, fmt.Errorf("%s no longer has certificates, and plain HTTP needs a restart", t.file.path)
	}
	t.reload(&settings)
	hasClientCAs := settings.ClientCAs != "" || settings.ClientCAsText != ""

	// The toolkit translates the options. It must not read the files, which may be the rejected ones.
	inUse := t.pair.InUse()
	settings.TLSCertPath, settings.TLSCert = "", string(inUse.CertPEM)
	settings.TLSKeyPath, settings.TLSKey = "", config.Secret(inUse.KeyPEM)
	settings.ClientCAs, settings.ClientCAsText = "", ""
	c, err := web.ConfigToTLSConfig(&settings)
	if err != nil {
		return nil, err
	}
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &inUse.Pair, nil }
	if hasClientCAs {
		c.ClientCAs = tlsfiles.Pool(t.clientCAs.InUse().CAs)
	}
	return c, nil
}

// serve is server.Serve with TLS.
func (t *webTLS) serve(server *http.Server, listener net.Listener) error {
	if !t.file.current.Load().HTTP.HTTP2 {
		server.TLSNextProto = make(map[string]func(*http.Server, *tls.Conn, http.Handler))
	}
	server.TLSConfig = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		c, err := t.handshakeConfig()
		if err != nil {
			return nil, err
		}
		c.NextProtos = []string{"http/1.1"}
		if server.TLSNextProto["h2"] != nil { // ServeTLS has added it, unless it is turned off
			c.NextProtos = []string{"h2", "http/1.1"}
		}
		return c, nil
	}}
	return server.ServeTLS(listener, "", "")
}

// ReloadCertificates reads and tries the server's certificates. ok is false for plain HTTP.
func (s *Server) ReloadCertificates() (status tlsfiles.Status, ok bool) {
	if s.tls == nil {
		return status, false
	}
	content, err := s.web.reread()
	if err != nil {
		err = fmt.Errorf("%s: %w", s.web.path, err)
	}
	if content.TLS.IsEnabled() {
		s.tls.reload(&content.TLS)
	}
	status = s.tls.pair.Status().Merge(s.tls.clientCAs.Status())
	status.Rejected = cmp.Or(status.Rejected, err)
	return status, true
}
