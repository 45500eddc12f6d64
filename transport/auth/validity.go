package auth

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// ErrExpired reports an expired certificate.
var ErrExpired = errors.New("it has expired")

// Validity is the period in which peers accept a certificate.
type Validity struct{ From, Until time.Time }

func validityOf(cert *x509.Certificate) Validity { return Validity{cert.NotBefore, cert.NotAfter} }

// Check returns an error if now is outside the period. After the period, the error is [ErrExpired].
func (v Validity) Check(now time.Time) error {
	switch {
	case now.After(v.Until):
		return fmt.Errorf("%w since %s", ErrExpired, v.Until.UTC().Format(time.RFC3339))
	case now.Before(v.From):
		return fmt.Errorf("it is not valid before %s", v.From.UTC().Format(time.RFC3339))
	}
	return nil
}

// ChainValidity returns the period in which all certificates of a chain are valid. The key must fit the chain.
func ChainValidity(certFile, keyFile string) (Validity, error) {
	pair, err := ReadKeyPair(certFile, keyFile)
	if err != nil {
		return Validity{}, fmt.Errorf("certificate %s with key %s: %w", certFile, keyFile, err)
	}
	v := validityOf(pair.Leaf)
	for _, der := range pair.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			continue // only peers read the issuers, and they may be more lenient
		}
		if cert.NotBefore.After(v.From) {
			v.From = cert.NotBefore
		}
		if cert.NotAfter.Before(v.Until) {
			v.Until = cert.NotAfter
		}
	}
	return v, nil
}

// CAValidity returns the period from the first start to the last end of a CA file's certificates.
// An expired CA beside its successor is harmless.
func CAValidity(file string) (Validity, error) {
	certs, err := readAuthorities(file)
	if err != nil {
		return Validity{}, err
	}
	v := validityOf(certs[0])
	for _, cert := range certs[1:] {
		if cert.NotBefore.Before(v.From) {
			v.From = cert.NotBefore
		}
		if cert.NotAfter.After(v.Until) {
			v.Until = cert.NotAfter
		}
	}
	return v, nil
}
