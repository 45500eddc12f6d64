package auth

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Certificates holds a server's certificates and reloads them when their files change.
type Certificates struct {
	log   hclog.Logger
	pairs []*pair // the first that suits a client is shown
}

// pair is a certificate and its key.
type pair struct {
	certFile, keyFile string

	reloader
	current *tls.Certificate
}

// Load reads a certificate chain and its key. It accepts a certificate that has expired or is not valid yet, and logs that.
func Load(certFile, keyFile string, log hclog.Logger) (*Certificates, error) {
	p := &pair{certFile: certFile, keyFile: keyFile}
	if err := p.open(); err != nil {
		return nil, err
	}
	if err := validityOf(p.current.Leaf).Check(time.Now()); err != nil {
		log.Warn("starting with a certificate that is not valid now", "file", certFile, "error", err)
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
	if p.reload(log, p.read, p.certFile, p.keyFile) {
		log.Info("certificate read again", "file", p.certFile, "valid-until", p.current.Leaf.NotAfter.Format(time.DateOnly))
	}
	return p.current
}

func (p *pair) open() error { return p.load(p.read, p.certFile, p.keyFile) }

// read takes the files' certificate, unless that would replace a valid certificate with one outside its period.
func (p *pair) read() error {
	cert, err := ReadKeyPair(p.certFile, p.keyFile)
	if err != nil {
		return fmt.Errorf("certificate %s with key %s: %w", p.certFile, p.keyFile, err)
	}
	now := time.Now()
	if err := validityOf(cert.Leaf).Check(now); err != nil && p.current != nil && validityOf(p.current.Leaf).Check(now) == nil {
		return fmt.Errorf("certificate %s: %w", p.certFile, err)
	}
	p.current = &cert
	return nil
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
