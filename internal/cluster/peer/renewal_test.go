package peer

import (
	"context"
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/tlsfiles"
	"github.com/quorate/quorate/internal/testing/testcerts"
)

// certified is one of the nodes n1 and n2, with its files.
type certified struct {
	*Port
	files files
}

func openCertified(t *testing.T, a *atlas, name string, signer, trusted *testcerts.Pair) certified {
	t.Helper()
	n := certified{files: filesIn(t.TempDir())}
	n.renew(t, signer.Issue(t, name), trusted)
	n.Port = answering(a.open(t, name, with(n.files.load(t)), func(c *Config) {
		c.Members = func() []quorate.NodeID { return []quorate.NodeID{nodeID("n1"), nodeID("n2")} }
	}))
	return n
}

// openTwo returns connected nodes. Each has the certificate of one CA, and trusts the other's.
func openTwo(t *testing.T, ca1, ca2 *testcerts.Pair) (n1, n2 certified) {
	t.Helper()
	a := newAtlas()
	n1 = openCertified(t, a, "n1", ca1, ca2)
	n2 = openCertified(t, a, "n2", ca2, ca1)
	connect(t, n1.Port, nodeID("n2"))
	connect(t, n2.Port, nodeID("n1"))
	return n1, n2
}

func (n certified) renew(t *testing.T, pair *testcerts.Pair, trusted ...*testcerts.Pair) {
	t.Helper()
	pair.Write(t, n.files.cert, n.files.key)
	testcerts.WriteCertificates(t, n.files.ca, trusted...)
}

func (n certified) accepts(t *testing.T) {
	t.Helper()
	status, _ := n.ReloadCertificates(t.Context())
	require.NoError(t, status.InUse)
	require.NoError(t, status.Rejected)
}

func (n certified) rejects(t *testing.T, why string) {
	t.Helper()
	status, _ := n.ReloadCertificates(t.Context())
	require.NoError(t, status.InUse)
	require.ErrorContains(t, status.Rejected, why)
}

// connectAnew makes a new connection in each direction.
func connectAnew(t *testing.T, n1, n2 certified) {
	t.Helper()
	_, err := n1.CallAddress(t.Context(), n2.Address(), "hello", nil)
	require.NoError(t, err)
	_, err = n2.CallAddress(t.Context(), n1.Address(), "hello", nil)
	require.NoError(t, err)
}

func TestAWrongRenewalBreaksNoConnection(t *testing.T) {
	ca, other := testcerts.NewCA(t), testcerts.NewCA(t)
	for name, c := range map[string]struct {
		pair, trusted *testcerts.Pair
		want          string
	}{
		"for servers only":         {ca.Issue(t, "n1", testcerts.Only(x509.ExtKeyUsageServerAuth)), ca, "clientAuth"},
		"for clients only":         {ca.Issue(t, "n1", testcerts.Only(x509.ExtKeyUsageClientAuth)), ca, "serverAuth"},
		"for another node":         {ca.Issue(t, "n2"), ca, `not one of node "n1"`},
		"expired":                  {ca.Issue(t, "n1", testcerts.Valid(-2*time.Hour, -time.Hour)), ca, "expired"},
		"signed by another CA":     {other.Issue(t, "n1"), ca, "the CAs of node n2 reject"},
		"a CA that only it trusts": {other.Issue(t, "n1"), other, "the CAs of node n2 reject"},
		"the wrong file of CAs":    {ca.Issue(t, "n1"), other, "reject the certificate of node n2"},
	} {
		t.Run(name, func(t *testing.T) {
			n1, n2 := openTwo(t, ca, ca)
			n1.renew(t, c.pair, c.trusted)
			n1.rejects(t, c.want)
			connectAnew(t, n1, n2)

			require.NoError(t, n2.Close()) // its last answer still counts
			n1.rejects(t, c.want)
		})
	}
}

func TestAWrongRenewalAfterAnExpiryStaysReported(t *testing.T) {
	ca, other := testcerts.NewCA(t), testcerts.NewCA(t)
	n1, _ := openTwo(t, ca, ca)
	n1.renew(t, ca.Issue(t, "n1", testcerts.Valid(-2*time.Hour, -time.Hour)), ca)
	own := n1.renewal.tls
	own.reloader.Reload(own.files, func(*tlsfiles.Bundle) error { return nil }, n1.logger) // as if it had expired in use
	n1.renew(t, other.Issue(t, "n1"), other)
	for range 2 {
		status, _ := n1.ReloadCertificates(t.Context())
		require.ErrorContains(t, status.InUse, "the CAs of node n2 reject")
	}
	n1.renew(t, ca.Issue(t, "n1"), ca)
	n1.accepts(t)
}

func TestARotationOfTheCAWorksAtEveryStep(t *testing.T) {
	old, next := testcerts.NewCA(t), testcerts.NewCA(t)
	n1, n2 := openTwo(t, old, old)
	step := func(signer *testcerts.Pair, trusted ...*testcerts.Pair) {
		for _, n := range []certified{n1, n2} {
			n.renew(t, signer.Issue(t, n.cfg.Self.Name), trusted...)
			n.accepts(t)
			connectAnew(t, n1, n2)
		}
	}
	step(old, old, next)
	step(next, old, next)
	step(next, next)
}

func TestNodesSwitchToANewCAWhenAllHaveIt(t *testing.T) {
	old, next := testcerts.NewCA(t), testcerts.NewCA(t)
	n1, n2 := openTwo(t, old, old)
	n1.renew(t, next.Issue(t, "n1"), next)
	n1.rejects(t, "node n2")
	n2.renew(t, next.Issue(t, "n2"), next)
	n1.accepts(t)
	n2.accepts(t)
	connectAnew(t, n1, n2)
}

func TestANodeNeedNotTrustItsOwnCA(t *testing.T) {
	ca1, ca2 := testcerts.NewCA(t), testcerts.NewCA(t)
	n1, n2 := openTwo(t, ca1, ca2)
	n1.accepts(t)
	n1.renew(t, ca1.Issue(t, "n1"), ca2)
	n1.accepts(t)
	connectAnew(t, n1, n2)
}

func TestWithoutAnswersANodeGoesByItsOwnCAs(t *testing.T) {
	ca, other := testcerts.NewCA(t), testcerts.NewCA(t)
	n1 := openCertified(t, newAtlas(), "n1", ca, ca)
	n1.renew(t, other.Issue(t, "n1"), ca)
	n1.rejects(t, "ca.pem reject the certificate in")
	n1.renew(t, other.Issue(t, "n1"), other)
	n1.accepts(t)
}

func TestFilesCountAsRejectedUntilTheirTrialEnds(t *testing.T) {
	ca, dir := testcerts.NewCA(t), t.TempDir()
	n1 := certified{files: filesIn(dir)}
	n1.renew(t, ca.Issue(t, "n1"), ca)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	n1.Port = newAtlas().open(t, "n1", with(n1.files.load(t)), func(c *Config) {
		c.Members = func() []quorate.NodeID { // the trial lasts as long as the test
			giveUp()
			<-t.Context().Done()
			return nil
		}
	})
	n1.renew(t, ca.Issue(t, "n1"), ca)
	status, _ := n1.ReloadCertificates(ctx)
	require.Error(t, status.Rejected)
}

func FuzzDecodeTrusts(f *testing.F) {
	ca := testcerts.NewCA(f)
	b := &tlsfiles.Bundle{Chain: []*x509.Certificate{ca.Issue(f, "n1").Certificate}, CAs: []*x509.Certificate{ca.Certificate}}
	seed, err := encodeTrusts([]*tlsfiles.Bundle{b, b})
	require.NoError(f, err)
	f.Add(seed)
	f.Add([]byte("[]"))
	f.Add([]byte("[{}]"))
	f.Fuzz(func(_ *testing.T, answer []byte) {
		if trusts, err := decodeTrusts(answer); err == nil {
			_ = trustAnswer{trusts: trusts}.check(b) // it must not panic
		}
	})
}
