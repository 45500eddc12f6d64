package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/durable"
)

const (
	ownLife  = 10 * 365 * 24 * time.Hour
	ownSpare = 90 * 24 * time.Hour // a certificate that expires sooner is replaced at startup
)

// Own returns the self-signed certificates in dir, creating them if needed.
func Own(dir, name string, log hclog.Logger) (*Certificates, error) {
	c := &Certificates{log: log}
	for _, kind := range []struct {
		file string
		key  func() (crypto.Signer, error)
	}{
		{"tls.pem", newP256},
		{"tls-rsa.pem", func() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 2048) }},
	} {
		file := filepath.Join(dir, kind.file)
		p := &pair{certFile: file, keyFile: file}
		err := p.open()
		if errors.Is(err, fs.ErrNotExist) || err == nil && time.Until(p.current.Leaf.NotAfter) < ownSpare {
			if err = makeOwn(file, name, kind.key); err == nil {
				err = p.open()
			} else if p.current != nil {
				log.Error("cannot renew this program's own certificate: the former one stays until a restart renews it", "file", file, "error", err)
				err = nil
			}
		}
		if err != nil {
			return nil, fmt.Errorf("certificate of this program's own (set the file aside with this program's reset command to have it made again): %w", err)
		}
		c.pairs = append(c.pairs, p)
	}
	return c, nil
}

func newP256() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// makeOwn writes a new key and its certificate.
func makeOwn(file, name string, newKey func() (crypto.Signer, error)) error {
	key, err := newKey()
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return fmt.Errorf("make a serial number: %w", err)
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name, Organization: []string{"zero, made by this program"}},
		NotBefore: now.Add(-24 * time.Hour), NotAfter: now.Add(ownLife), // a client's clock may be behind
		DNSNames: []string{name}, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return fmt.Errorf("make a certificate: %w", err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("write a key: %w", err)
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	return durable.Write(file, text, 0o600)
}
