package auth

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/hashicorp/go-hclog"
)

// Authorities holds the certificates of a CA file, and reloads them when the file changes.
type Authorities struct {
	reloader
	file string
	log  hclog.Logger
	pool *x509.CertPool
}

// LoadCA reads CA certificates from a PEM file. Their dates do not matter until a peer is verified.
func LoadCA(file string, log hclog.Logger) (*Authorities, error) {
	a := &Authorities{file: file, log: log}
	if err := a.load(a.read, file); err != nil {
		return nil, err
	}
	return a, nil
}

// Pool returns the file's latest readable content. Call it for each connection.
func (a *Authorities) Pool() *x509.CertPool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reload(a.log, a.read, a.file) {
		a.log.Info("CA read again", "file", a.file)
	}
	return a.pool
}

func (a *Authorities) read() error {
	pool, err := ReadCA(a.file)
	if err == nil {
		a.pool = pool
	}
	return err
}

// ReadCA reads CA certificates from a PEM file.
func ReadCA(file string) (*x509.CertPool, error) {
	certs, err := readAuthorities(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool, nil
}

// readAuthorities returns at least one certificate. It skips unreadable ones, because public bundles contain some.
func readAuthorities(file string) ([]*x509.Certificate, error) {
	text, err := readPEM(file)
	if err != nil {
		return nil, fmt.Errorf("CA: %w", err)
	}
	var certs []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" || len(block.Headers) > 0 {
			continue
		}
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			certs = append(certs, cert)
		}
	}
	if len(certs) == 0 {
		return nil, fmt.Errorf("CA %s: there is no certificate in it (PEM)", file)
	}
	return certs, nil
}
