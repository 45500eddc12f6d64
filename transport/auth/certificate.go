package auth

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// lookEvery is the minimum time between two checks of the files.
const lookEvery = time.Second

// Certificates holds a server's certificates and reloads them when their files change.
type Certificates struct {
	log   hclog.Logger
	pairs []*pair // the first that suits a client is shown
}

// pair is a certificate and its key.
type pair struct {
	certFile, keyFile string

	mu      sync.Mutex
	current *tls.Certificate
	looked  time.Time
	seen    [2]time.Time // when the files were changed last
	broken  string       // the last read error that was logged
}

// Load reads a certificate chain and its key.
func Load(certFile, keyFile string, log hclog.Logger) (*Certificates, error) {
	p := &pair{certFile: certFile, keyFile: keyFile}
	if err := p.read(); err != nil {
		return nil, err
	}
	return &Certificates{log: log, pairs: []*pair{p}}, nil
}

// Get is for tls.Config.GetCertificate.
func (c *Certificates) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	var last *tls.Certificate
	for _, p := range c.pairs {
		last = p.get(c.log)
		if len(c.pairs) == 1 || hello == nil || hello.SupportsCertificate(last) == nil {
			return last, nil
		}
	}
	return last, nil // the handshake says what is wrong
}

// Expiry returns the earliest expiry of the certificates.
func (c *Certificates) Expiry() time.Time {
	var first time.Time
	for _, p := range c.pairs {
		if end := p.get(c.log).Leaf.NotAfter; first.IsZero() || end.Before(first) {
			first = end
		}
	}
	return first
}

// get returns the latest usable certificate.
func (p *pair) get(log hclog.Logger) *tls.Certificate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.looked) >= lookEvery {
		p.looked = now
		if p.changed() {
			p.reload(log)
		}
	}
	return p.current
}

// changed reports whether a file's modification time differs from the last read.
func (p *pair) changed() bool {
	seen, err := p.stamps()
	return err != nil || seen != p.seen
}

func (p *pair) stamps() (seen [2]time.Time, err error) {
	for i, name := range []string{p.certFile, p.keyFile} {
		info, err := os.Stat(name)
		if err != nil {
			return seen, err
		}
		seen[i] = info.ModTime()
	}
	return seen, nil
}

func (p *pair) reload(log hclog.Logger) {
	err := p.read()
	switch {
	case err == nil:
		p.broken = ""
		log.Info("certificate read again", "file", p.certFile, "valid-until", p.current.Leaf.NotAfter.Format(time.DateOnly))
	case err.Error() != p.broken: // log each error once
		p.broken = err.Error()
		log.Error("the certificate was changed and cannot be used: the former one stays", "error", err)
	}
}

func (p *pair) read() error {
	seen, err := p.stamps()
	if err != nil {
		return fmt.Errorf("certificate: %w", err)
	}
	cert, err := ReadKeyPair(p.certFile, p.keyFile)
	if err != nil {
		return fmt.Errorf("certificate %s with key %s: %w", p.certFile, p.keyFile, err)
	}
	if time.Now().After(cert.Leaf.NotAfter) {
		return fmt.Errorf("certificate %s: %w since %s", p.certFile, ErrExpired, cert.Leaf.NotAfter.Format(time.DateOnly))
	}
	p.current, p.seen = &cert, seen
	return nil
}

// ErrExpired reports an expired certificate.
var ErrExpired = errors.New("it has expired")

// ReadCA reads CA certificates from a PEM file.
func ReadCA(file string) (*x509.CertPool, error) {
	text, err := readPEM(file)
	if err != nil {
		return nil, fmt.Errorf("CA: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("CA %s: there is no certificate in it (PEM)", file)
	}
	return pool, nil
}

// ReadKeyPair reads a certificate and its key from PEM files.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := readPEM(certFile)
	key, keyErr := readPEM(keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// readPEM drops byte order marks, of which joined files have several. Package pem silently skips the block after a mark.
func readPEM(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if bytes.Contains(text, []byte("B\x00E\x00G\x00I\x00N")) && !bytes.Contains(text, []byte("BEGIN")) {
		return nil, fmt.Errorf("%s is UTF-16: save the file as UTF-8", file)
	}
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil), err
}
