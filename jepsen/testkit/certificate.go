package testkit

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"
)

// CertificateConfig describes a certificate. The zero value gives a self-signed authority that is also valid for 127.0.0.1.
type CertificateConfig struct {
	// Name is the subject's common name. Empty: 127.0.0.1.
	Name string
	// Organization is the subject's organization, if any.
	Organization string
	// Hosts are the addresses and DNS names. Nil: 127.0.0.1.
	Hosts []string
	// NotBefore and NotAfter default to an hour ago and a day from now.
	NotBefore, NotAfter time.Time
	// Usage limits the certificate. Nil: servers and clients.
	Usage []x509.ExtKeyUsage
	// Issuer signs the certificate. Nil: the certificate signs itself, and may sign others.
	Issuer *Certificate
	// RSA makes a key of 2048 bits, as Zabbix needs. The default is P-256, which is much faster to make.
	RSA bool
}

// Certificate is a certificate with its key. Leaf is set.
type Certificate struct {
	tls.Certificate
	CertPEM, KeyPEM []byte
}

// Issue is NewCertificate for a test.
func Issue(t TB, cfg CertificateConfig) *Certificate {
	t.Helper()
	c, err := NewCertificate(cfg)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return c
}

// NewCertificate makes a key and a certificate.
func NewCertificate(cfg CertificateConfig) (*Certificate, error) {
	key, err := cfg.newKey()
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	template := cfg.template()
	parent, signer := template, crypto.PrivateKey(key)
	if cfg.Issuer != nil {
		parent, signer = cfg.Issuer.Leaf, cfg.Issuer.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return nil, fmt.Errorf("make a certificate: %w", err)
	}
	c := &Certificate{
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}
	if c.Certificate, err = tls.X509KeyPair(c.CertPEM, c.KeyPEM); err != nil {
		return nil, fmt.Errorf("read a new certificate: %w", err)
	}
	return c, nil
}

func (cfg CertificateConfig) newKey() (crypto.Signer, error) {
	if cfg.RSA {
		return rsa.GenerateKey(rand.Reader, 2048)
	}
	return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
}

func (cfg CertificateConfig) template() *x509.Certificate {
	c := &x509.Certificate{
		Subject:   pkix.Name{CommonName: cmp.Or(cfg.Name, Loopback)},
		NotBefore: cmp.Or(cfg.NotBefore, time.Now().Add(-time.Hour)), NotAfter: cmp.Or(cfg.NotAfter, time.Now().Add(24*time.Hour)),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment, ExtKeyUsage: cfg.Usage,
		IsCA: cfg.Issuer == nil, BasicConstraintsValid: true,
	}
	if c.IsCA {
		c.KeyUsage |= x509.KeyUsageCertSign
	}
	if cfg.Usage == nil {
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	if cfg.Organization != "" {
		c.Subject.Organization = []string{cfg.Organization}
	}
	if cfg.Hosts == nil {
		cfg.Hosts = []string{Loopback}
	}
	for _, host := range cfg.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}

// Chain is the certificate as a tls.Config takes it.
func (c *Certificate) Chain() []tls.Certificate { return []tls.Certificate{c.Certificate} }

// Pool trusts the certificate, and those that it issued.
func (c *Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.Leaf)
	return pool
}

// PEM is the certificate, followed by its key.
func (c *Certificate) PEM() []byte { return slices.Concat(c.CertPEM, c.KeyPEM) }

// Write writes the certificate and the key. The two paths may be the same.
func (c *Certificate) Write(certFile, keyFile string) error {
	if certFile == keyFile {
		return os.WriteFile(certFile, c.PEM(), 0o600)
	}
	return errors.Join(os.WriteFile(certFile, c.CertPEM, 0o600), os.WriteFile(keyFile, c.KeyPEM, 0o600))
}
