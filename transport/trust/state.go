package trust

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// state is what a Holder has at one moment. It never changes once it is published.
type state struct {
	key         crypto.Signer       // nil: no identity
	chain       []*x509.Certificate // the key's certificates, the oldest CA's first; then an own PKI's intermediates
	roster      api.Roster
	authorities []*Authority // the CA keys of a keeper
	changed     chan struct{}

	// derive fills the rest.
	own       certificate
	trusted   []*x509.Certificate
	roots     *x509.CertPool
	revoked   map[string]bool
	bars      map[string]int // of barCounts
	presented *tls.Certificate
}

// derive checks the state, and computes what handshakes need.
func (s *state) derive() (err error) {
	s.trusted = nil
	for _, der := range s.roster.Authorities {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("a CA of the certificate list cannot be read: %w", err)
		}
		s.trusted = append(s.trusted, c)
	}
	s.roots = poolOf(s.trusted)
	s.bars = barCounts(s.roster.Revoked)
	s.revoked = make(map[string]bool, len(s.roster.Revoked))
	for _, key := range s.roster.Revoked {
		s.revoked[key] = true
	}
	if s.key == nil {
		return nil
	}
	if len(s.chain) == 0 || !certifies(s.chain[0], s.key) {
		return errors.New("the first certificate is missing, or is not for the key")
	}
	if s.own, err = readCertificate(s.chain[0]); err != nil {
		return err
	}
	switch {
	case len(s.trusted) == 0:
		return errors.New("no CA is trusted")
	case s.roster.Fleet != s.own.identity.Fleet:
		return api.Errorf(api.ForeignIdentity, "the certificate list is of the fleet %q, and the certificate of %q", s.roster.Fleet, s.own.identity.Fleet)
	}
	// A snapshot from before the CA was replaced brings back a roster without it. The daemons must still get in, and they bring the newer roster.
	if !slices.ContainsFunc(s.trusted, func(ca *x509.Certificate) bool { return signedBy(s.chain, ca) }) {
		for _, a := range s.authorities {
			if signedBy(s.chain, a.certificate) {
				s.roots.AddCert(undated(a.certificate))
			}
		}
	}
	shown := s.chain
	for len(shown) > 1 && sameKey(shown[0], shown[1]) && !slices.ContainsFunc(s.trusted, func(ca *x509.Certificate) bool { return signedBy(shown[:1], ca) }) {
		shown = shown[1:] // of a retired CA
	}
	s.presented = &tls.Certificate{PrivateKey: s.key, Leaf: shown[0]}
	for _, c := range shown {
		s.presented.Certificate = append(s.presented.Certificate, c.Raw)
	}
	if s.own.identity.Role == api.RoleKeeper || s.own.identity.Role == api.RoleNode || s.own.identity.Node { // their callers may know only a CA's hash
		for _, ca := range s.trusted {
			if signedBy(s.chain, ca) && len(s.presented.Certificate) < maxChain {
				s.presented.Certificate = append(s.presented.Certificate, ca.Raw)
			}
		}
	}
	return nil
}

// signedBy reports whether the CA has signed one of the certificates.
func signedBy(chain []*x509.Certificate, ca *x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return slices.Equal(c.RawIssuer, ca.RawSubject) && c.CheckSignatureFrom(ca) == nil
	})
}

// add takes in a certificate for the key. It keeps one certificate from each trusted CA, in the roster's order.
func (s *state) add(c *x509.Certificate) {
	candidates := append([]*x509.Certificate{c}, s.chain...)
	s.chain = nil
	for _, ca := range s.trusted {
		if i := slices.IndexFunc(candidates, func(c *x509.Certificate) bool { return signedBy([]*x509.Certificate{c}, ca) }); i >= 0 {
			s.chain = append(s.chain, candidates[i])
		}
	}
}

// authority returns the CA with this certificate if its key is held, and else nil.
func (s *state) authority(der []byte) *Authority {
	for _, a := range s.authorities {
		if slices.Equal(a.Certificate(), der) {
			return a
		}
	}
	return nil
}
