package node

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/testing/testcerts"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func writePeerFiles(t *testing.T, p *config.Peer, pair, ca *testcerts.Pair) {
	t.Helper()
	if p.CertFile == "" {
		dir := t.TempDir()
		p.CertFile, p.KeyFile, p.CAFile = filepath.Join(dir, "node.pem"), filepath.Join(dir, "node.key"), filepath.Join(dir, "ca.pem")
	}
	pair.Write(t, p.CertFile, p.KeyFile)
	testcerts.WriteCertificates(t, p.CAFile, ca)
}

// awaitAdminText waits until the answer of an admin endpoint contains a text.
func (n *Node) awaitAdminText(t *testing.T, path, want string) {
	t.Helper()
	testwait.Until(t, want, func() error {
		if _, text := n.client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/"+path, nil); !strings.Contains(text, want) {
			return fmt.Errorf("%s answers %s", path, text)
		}
		return nil
	})
}

func TestAWrongRenewalIsNamedAndHoldsUpARestart(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings, ca, other := testserver.Founders(t, 3), testcerts.NewCA(t), testcerts.NewCA(t)
	var inUse *testcerts.Pair // of the last node
	for i := range settings {
		inUse = ca.Issue(t, settings[i].NodeName, testcerts.Valid(-time.Hour, 30*24*time.Hour))
		writePeerFiles(t, &settings[i].Peer, inUse, ca)
	}
	nodes := startNodes(t, settings...)
	name, files := settings[2].NodeName, &settings[2].Peer
	okToStop := "nodes/ok-to-stop?node=" + name
	nodes[2].awaitAdminText(t, okToStop, `"ok":true`)

	writePeerFiles(t, files, other.Issue(t, name), other)
	var verdict admin.StopVerdict
	nodes[2].client().Operate(t, http.MethodPost, okToStop, &verdict)
	require.False(t, verdict.OK)
	require.False(t, verdict.Reserved)
	nodes[0].awaitAdminText(t, okToStop, "reject the certificate in "+files.CertFile)
	nodes[0].awaitAdminText(t, "problems", "reject the certificate in "+files.CertFile)
	_, metrics := nodes[2].client().Request(t, http.MethodGet, "/metrics", nil)
	require.Contains(t, metrics, `quorate_certificate_usable{listener="peer",source="in_use"} 1`)
	require.Contains(t, metrics, `quorate_certificate_usable{listener="peer",source="on_disk"} 0`)
	require.Contains(t, metrics, fmt.Sprintf(`quorate_certificate_expiry_timestamp_seconds{listener="peer"} %g`, float64(inUse.Certificate.NotAfter.Unix())))

	writePeerFiles(t, files, ca.Issue(t, name), ca)
	nodes[0].awaitAdminText(t, okToStop, `"ok":true`)
}

func TestANodeStartsWithFaultyCertificatesAndReportsThem(t *testing.T) {
	t.Parallel()
	s, ca := testserver.Settings(t.TempDir()), testcerts.NewCA(t, testcerts.Valid(-time.Hour, 30*24*time.Hour))
	writePeerFiles(t, &s.Peer, ca.Issue(t, "another-node", testcerts.Only(x509.ExtKeyUsageClientAuth)), ca)
	s.HTTP.WebConfigFile = filepath.Join(filepath.Dir(s.Peer.CertFile), "web.yml")
	require.NoError(t, os.WriteFile(s.HTTP.WebConfigFile, []byte("tls_server_config: {cert_file: node.pem, key_file: node.key}"), 0o600))
	n := startNode(t, s)
	n.awaitAdminText(t, "problems", "another-node")
	n.awaitAdminText(t, "problems", "serverAuth")
	var r problems.Report
	n.certificates().report(&r)
	require.Equal(t, map[string]problems.CertificateFile{"http": {Path: s.Peer.CertFile}, "peer": {Path: s.Peer.CAFile, CA: true}}, r.CertificateFiles)
}

func TestANodeWithoutTLSHasNoMetricsOfCertificates(t *testing.T) {
	t.Parallel()
	require.Zero(t, testutil.CollectAndCount(startNode(t, testserver.Settings(t.TempDir())).certificates()))
}
