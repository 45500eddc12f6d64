package trust

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Lifetime is how long a certificate of an operator or a viewer lasts. The other roles' certificates do not expire.
const Lifetime = 365 * 24 * time.Hour

// Authority is a fleet's CA with its private key.
type Authority struct {
	key         crypto.Signer
	certificate *x509.Certificate
}

// NewAuthority makes a CA. An empty fleet gets a random name.
func NewAuthority(fleet string) (*Authority, error) {
	if fleet == "" {
		fleet = strings.ToLower(rand.Text()[:12])
	}
	if err := checkFleet(fleet); err != nil {
		return nil, err
	}
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "zero CA " + rand.Text()[:8]}, // each CA of a fleet has its own subject
		URIs:      []*url.URL{{Scheme: scheme, Host: fleet}},
		NotBefore: always, NotAfter: never,
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	return &Authority{key, c}, nil
}

// ParseAuthority reads what PEM wrote.
func ParseAuthority(data []byte) (*Authority, error) {
	all, err := parseAuthorities(data)
	if err != nil {
		return nil, err
	}
	return all[len(all)-1], nil
}

// parseAuthorities reads one or more CAs.
func parseAuthorities(data []byte) ([]*Authority, error) {
	b, err := parseBundle(data)
	if err != nil {
		return nil, err
	}
	if len(b.keys) == 0 || len(b.keys) != len(b.certificates) {
		return nil, errors.New("a CA needs one key and one certificate")
	}
	var all []*Authority
	for i, c := range b.certificates {
		if !c.IsCA || len(c.URIs) != 1 || c.URIs[0].Scheme != scheme || !certifies(c, b.keys[i]) {
			return nil, fmt.Errorf("%q is not a fleet's CA with its key", c.Subject.CommonName)
		}
		all = append(all, &Authority{b.keys[i], c})
	}
	return all, nil
}

// PEM returns the private key and the certificate.
func (a *Authority) PEM() []byte {
	return bundle{[]crypto.Signer{a.key}, []*x509.Certificate{a.certificate}}.encode()
}

// Certificate returns the CA's certificate in DER.
func (a *Authority) Certificate() []byte { return a.certificate.Raw }

// Hash names the CA.
func (a *Authority) Hash() string { return Hash(a.certificate.Raw) }

// Fleet returns the fleet's name.
func (a *Authority) Fleet() string { return a.certificate.URIs[0].Host }

// Roster returns a roster of version 0 that trusts only this CA.
func (a *Authority) Roster(mode api.TrustMode) api.Roster {
	return api.Roster{Fleet: a.Fleet(), Mode: mode, Authorities: [][]byte{a.Certificate()}}
}

// Sign certifies that the key belongs to the identity, and returns the certificate in DER. It ignores id.Fleet and id.Key.
func (a *Authority) Sign(id api.Identity, key crypto.PublicKey) ([]byte, error) {
	return a.SignUntil(id, key, time.Now().Add(Lifetime))
}

// SignUntil is Sign with the date at which an operator's or a viewer's certificate expires. With a zero date it never does.
func (a *Authority) SignUntil(id api.Identity, key crypto.PublicKey, until time.Time) ([]byte, error) {
	return a.sign(id, 0, key, until)
}

func (a *Authority) sign(id api.Identity, generation uint64, key crypto.PublicKey, until time.Time) ([]byte, error) {
	id.Fleet = a.Fleet()
	if err := checkIdentity(id); err != nil {
		return nil, api.Errorf(api.BadRequest, "no certificate was made: %v", err)
	}
	if !expires(id.Role) || until.IsZero() {
		until = never
	}
	return x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject:   pkix.Name{CommonName: id.Role + " " + id.Name},
		URIs:      []*url.URL{uriOf(id, generation)},
		DNSNames:  []string{scheme}, // for stock TLS clients, which insist on a server name
		NotBefore: always, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, a.certificate, key, a.key)
}

// Issue makes a key and a certificate, and holds them in memory with a closed roster of version 0. A keeper also gets the CA's key.
// Holder.File turns the result into an identity file.
func (a *Authority) Issue(id api.Identity) (*Holder, error) {
	h := New()
	if err := h.Certify(a, id, api.TrustClosed); err != nil {
		return nil, err
	}
	return h, nil
}
