package dbserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// Protection is how replicas connect to their source. A greater value is stronger.
type Protection int

// The levels of Protection. They are stored.
const (
	Clear     Protection = iota // a server offers no TLS
	Encrypted                   // a server has a certificate of its own
	Verified                    // every certificate is of the group's CA
)

// The certificates are valid at any date, because an expiry or a wrong clock would stop replication, and with it all writes.
var (
	validFrom  = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	validUntil = time.Date(2199, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Authority signs the certificates of one host group's servers.
type Authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// NewAuthority makes a CA, as one line of text that includes its key.
func NewAuthority() (string, error) {
	certificate, key, err := Authority{}.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "zero replication CA"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	return base64.StdEncoding.EncodeToString(certificate) + "." + base64.StdEncoding.EncodeToString(key), err
}

// ParseAuthority reads the text of NewAuthority.
func ParseAuthority(text string) (a Authority, _ error) {
	first, second, _ := strings.Cut(text, ".")
	certificate, certificateErr := base64.StdEncoding.DecodeString(first)
	key, keyErr := base64.StdEncoding.DecodeString(second)
	if certificateErr == nil && keyErr == nil {
		a.certificate, certificateErr = x509.ParseCertificate(certificate)
		a.key, keyErr = x509.ParseECPrivateKey(key)
	}
	if err := errors.Join(certificateErr, keyErr); err != nil {
		return Authority{}, fmt.Errorf("read the CA of the group's servers: %w", err)
	}
	return a, nil
}

// sign makes a key and its certificate, in DER. The zero Authority lets the key sign itself.
func (a Authority) sign(template *x509.Certificate) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template.NotBefore = validFrom
	template.NotAfter = validUntil
	if a.key == nil {
		a = Authority{template, private}
	}
	if certificate, err = x509.CreateCertificate(rand.Reader, template, a.certificate, private.Public(), a.key); err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalECPrivateKey(private)
	return certificate, key, err
}

// Fingerprint tells this CA from others, and is no secret.
func (a Authority) Fingerprint() string { return fmt.Sprintf("%x", sha256.Sum256(a.certificate.Raw)) }

// Certificate returns the CA's certificate in base64, without its key.
func (a Authority) Certificate() string { return base64.StdEncoding.EncodeToString(a.certificate.Raw) }

// Verify judges the certificate of a server that offers TLS, as a proxy does.
func (a Authority) Verify(p Peer) error {
	host, _, err := net.SplitHostPort(p.Address)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.certificate)
	_, err = p.Certificate.Verify(x509.VerifyOptions{Roots: roots, DNSName: host})
	return err
}

// serverTemplate describes the server at an IP address or a host name.
func serverTemplate(host string) *x509.Certificate {
	template := &x509.Certificate{
		Subject:  pkix.Name{CommonName: fmt.Sprintf("%.64s", host)}, // X.509's limit
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	return template
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// issue returns the PEM files of a server, by name.
func (a Authority) issue(host string) (map[string][]byte, error) {
	certificate, key, err := a.sign(serverTemplate(host))
	if err != nil {
		return nil, fmt.Errorf("make the certificate of %s: %w", host, err)
	}
	return map[string][]byte{
		caFile: encodePEM("CERTIFICATE", a.certificate.Raw), certificateFile: encodePEM("CERTIFICATE", certificate), keyFile: encodePEM("EC PRIVATE KEY", key),
	}, nil
}

// Protection returns the strongest protection that works whichever of the servers is the primary.
func (a Authority) Protection(servers []Peer) Protection {
	strongest := Verified
	for _, p := range servers {
		if p.Certificate == nil {
			return Clear
		}
		if p.Certificate.CheckSignatureFrom(a.certificate) != nil {
			strongest = Encrypted
		}
	}
	return strongest
}
