package core

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/transport/auth"
)

// tlsClient is the TLS of one login. It accepts the certificates that a replica with the same settings accepts.
type tlsClient struct {
	settings ReplicationTLS
	host     string
	optional bool // a server that offers no TLS is used in clear text
	roots    *x509.CertPool
	pair     tls.Certificate

	leaf     *x509.Certificate // the server's, after the handshake
	unproven error             // why leaf is not trusted, until the password proves it
}

// client reads the files for one login to host. It returns nil without TLS.
func (t ReplicationTLS) client(host string) (*tlsClient, error) {
	if !t.Enabled {
		return nil, nil
	}
	c := &tlsClient{settings: t, host: host}
	var err error
	if c.roots, err = t.authorities(); err != nil {
		return nil, err
	}
	if t.Cert != "" {
		if c.pair, err = auth.ReadKeyPair(t.Cert, cmp.Or(t.Key, t.Cert)); err != nil {
			return nil, fmt.Errorf("client certificate %s: %w", t.Cert, err)
		}
	}
	return c, nil
}

// anyTLS encrypts a login if the server offers TLS, and verifies nothing.
func anyTLS() *tlsClient { return &tlsClient{optional: true} }

// authorities reads CA and CAPath. The result is nil if neither is set.
func (t ReplicationTLS) authorities() (pool *x509.CertPool, err error) {
	if t.CA != "" {
		if pool, err = auth.ReadCA(t.CA); err != nil {
			return nil, err
		}
	}
	if t.CAPath == "" {
		return pool, nil
	}
	if pool == nil {
		pool = x509.NewCertPool()
	}
	files, err := filepath.Glob(filepath.Join(t.CAPath, "????????.[0-9]*")) // OpenSSL looks authorities up by their hash
	if err != nil {
		return nil, fmt.Errorf("CA directory %s: %w", t.CAPath, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil && !os.IsNotExist(err) { // OpenSSL skips a dangling link too
			return nil, fmt.Errorf("CA directory: %w", err)
		}
		pool.AppendCertsFromPEM(text)
	}
	return pool, nil
}

func (c *tlsClient) config() *tls.Config {
	return &tls.Config{
		ServerName: c.host, MinVersion: tls.VersionTLS12,
		InsecureSkipVerify: true, VerifyConnection: c.verify, // Go's own rules differ from MariaDB's
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.pair, nil },
	}
}

// verify checks the chain if authorities are named, and the host with Verify.
func (c *tlsClient) verify(state tls.ConnectionState) error {
	if c.roots == nil && !c.settings.Verify {
		return nil
	}
	c.leaf = state.PeerCertificates[0] // a client's handshake fails without a certificate
	o := x509.VerifyOptions{Roots: c.roots, Intermediates: x509.NewCertPool()}
	for _, cert := range state.PeerCertificates[1:] {
		o.Intermediates.AddCert(cert)
	}
	_, err := c.leaf.Verify(o)
	if err != nil && c.roots == nil {
		c.unproven = err
		return nil
	}
	if err != nil || !c.settings.Verify {
		return err
	}
	if len(c.leaf.DNSNames) == 0 && strings.EqualFold(c.leaf.Subject.CommonName, c.host) { // OpenSSL still accepts a common name
		return nil
	}
	return c.leaf.VerifyHostname(c.host)
}

// loggedIn checks a login's OK packet, if no authority vouches for the certificate. Since 11.4 MariaDB appends a digest of
// the account's password hash, the scramble and its certificate. A machine in the middle cannot compute that digest.
func (c *tlsClient) loggedIn(ok, scramble []byte, password string) error {
	if c.unproven == nil {
		return nil
	}
	if password != "" {
		once := sha1.Sum([]byte(password))
		stored, fingerprint := sha1.Sum(once[:]), sha256.Sum256(c.leaf.Raw)
		digest := sha256.Sum256(bytes.Join([][]byte{stored[:], scramble, fingerprint[:]}, nil))
		if bytes.Contains(ok, fmt.Appendf(nil, "\x01%X", digest)) {
			return nil
		}
	}
	return fmt.Errorf("%w: name the authority that signed it", c.unproven)
}

// asked refuses another kind of login while the certificate is not proven. Some kinds would hand over the password.
func (c *tlsClient) asked(payload []byte) error {
	if c.unproven == nil || payload[0] == firstOfError || bytes.HasPrefix(payload, []byte("\xfemysql_native_password\x00")) {
		return nil
	}
	return fmt.Errorf("%w: name the authority that signed it, or give the account mysql_native_password", c.unproven)
}

// errNoTLS is a server whose greeting offers no TLS. A replica without verification would go on in clear text.
var errNoTLS = errors.New("it offers no TLS: give it ssl_cert and ssl_key, and restart it")

// tlsError is a login or a replication that failed because of TLS. The server's own answer is often "Access denied", so
// the message leaves that answer out.
type tlsError struct {
	address string
	fault   error
	answer  error // may be nil
}

func (e *tlsError) Error() string { return fmt.Sprintf("TLS to %s: %v", e.address, e.fault) }

func (e *tlsError) Unwrap() []error {
	if e.answer == nil {
		return []error{ErrTLS, e.fault}
	}
	return []error{ErrTLS, e.fault, e.answer}
}
