package tlsfiles

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// minRSABits is the size of the smallest key with which crypto/rsa signs.
const minRSABits = 1024

// CheckLeaf returns why nobody would accept the certificate now for a usage, whatever CAs they trust.
// The Bundle must have a pair.
func (b *Bundle) CheckLeaf(usage x509.ExtKeyUsage) error {
	leaf := b.Chain[0]
	if err := cmp.Or(checkDates(leaf), checkUsage(leaf, usage), checkKey(leaf)); err != nil {
		return fmt.Errorf("the certificate in %s %w", b.Files.Cert.Path, err)
	}
	return nil
}

// CheckCAs returns an error if the Bundle has a file of CAs, and none of them is valid now.
func (b *Bundle) CheckCAs() error {
	valid := func(ca *x509.Certificate) bool { return checkDates(ca) == nil }
	switch {
	case b.Files.CA.Path == "", slices.ContainsFunc(b.CAs, valid):
		return nil
	case len(b.CAs) == 0:
		return fmt.Errorf("%s has no certificate", b.Files.CA.Path)
	}
	return fmt.Errorf("the CA in %s %w", b.Files.CA.Path, checkDates(b.CAs[0]))
}

func checkDates(c *x509.Certificate) error {
	switch now := time.Now(); {
	case now.Before(c.NotBefore):
		return fmt.Errorf("is not valid before %s", c.NotBefore.Format(time.RFC3339))
	case now.After(c.NotAfter):
		return fmt.Errorf("expired at %s", c.NotAfter.Format(time.RFC3339))
	}
	return nil
}

// checkUsage follows RFC 5280, 4.2.1.12: a certificate without the extension may be used for anything.
func checkUsage(c *x509.Certificate, usage x509.ExtKeyUsage) error {
	if len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 {
		return nil
	}
	if slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return nil
	}
	return fmt.Errorf("lacks the extended key usage %v", usage)
}

// checkKey rejects the keys that crypto/tls loads, but cannot use in a handshake.
func checkKey(c *x509.Certificate) error {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() < minRSABits {
			return fmt.Errorf("has an RSA key of %d bits, and TLS needs at least %d", key.N.BitLen(), minRSABits)
		}
	case *ecdsa.PublicKey:
		if key.Curve == elliptic.P224() {
			return errors.New("has a key on the curve P-224, and TLS needs P-256, P-384 or P-521")
		}
	}
	return nil
}
