package peer

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/base/tlsfiles"
)

// trust is the public part of a node's files: the chain that it shows, and the CAs that it trusts.
type trust struct{ chain, cas []*x509.Certificate }

// check returns why a node with a bundle could not connect with the named node that has t.
func (t trust) check(b *tlsfiles.Bundle, name string) error {
	if err := verifyBothSides(b.Chain, t.cas); err != nil {
		return fmt.Errorf("the CAs of node %s reject the certificate in %s: %w", name, b.Files.Cert.Path, err)
	}
	if err := verifyBothSides(t.chain, b.CAs); err != nil {
		return fmt.Errorf("the CAs in %s reject the certificate of node %s: %w", b.Files.CA.Path, name, err)
	}
	return nil
}

// encodedTrust is a trust in the answer to nodeproto.MethodNodeCertificates. Both fields are concatenated DER.
type encodedTrust struct {
	Chain []byte `json:"chain"`
	CAs   []byte `json:"cas"`
}

func encodeTrusts(bundles []*tlsfiles.Bundle) ([]byte, error) {
	join := func(certificates []*x509.Certificate) (der []byte) {
		for _, c := range certificates {
			der = append(der, c.Raw...)
		}
		return der
	}
	encoded := make([]encodedTrust, len(bundles))
	for i, b := range bundles {
		encoded[i] = encodedTrust{Chain: join(b.Chain), CAs: join(b.CAs)}
	}
	return json.Marshal(encoded)
}

// decodeTrusts returns at least one trust, or an error.
func decodeTrusts(answer []byte) (trusts []trust, err error) {
	var encoded []encodedTrust
	if err := json.Unmarshal(answer, &encoded); err != nil {
		return nil, err
	}
	if len(encoded) == 0 {
		return nil, errors.New("the answer has no certificates")
	}
	trusts = make([]trust, len(encoded))
	for i, e := range encoded {
		if trusts[i].chain, err = x509.ParseCertificates(e.Chain); err != nil {
			return nil, err
		}
		if trusts[i].cas, err = x509.ParseCertificates(e.CAs); err != nil {
			return nil, err
		}
	}
	return trusts, nil
}
