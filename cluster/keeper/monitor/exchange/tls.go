package exchange

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
)

var errHandshake = errors.New("the TLS handshake failed")

// credentials are the keeper's certificate and the authorities of its Zabbix peers.
type credentials struct {
	own         *auth.Certificates
	authorities *x509.CertPool
}

func loadCredentials(p Port, log hclog.Logger) (*credentials, error) {
	own, err := auth.Load(p.CertFile, p.KeyFile, log)
	if err != nil {
		return nil, fmt.Errorf("--zabbix-tls-cert-file: %w", err)
	}
	if cert, err := own.Get(nil); err != nil || cert.Leaf.PublicKeyAlgorithm != x509.RSA {
		return nil, fmt.Errorf("--zabbix-tls-cert-file: %s has no RSA key, which the default ciphers of Zabbix need", p.CertFile)
	}
	authorities, err := auth.ReadCA(p.CAFile)
	if err != nil {
		return nil, fmt.Errorf("--zabbix-tls-ca-file: %w", err)
	}
	return &credentials{own, authorities}, nil
}

// accept completes a TLS handshake if the caller starts one, and returns the caller's verified subject.
// c may be nil.
func (c *credentials) accept(conn net.Conn) (_ net.Conn, subject string, _ error) {
	const handshakeRecord = 0x16
	peeked := &peekedConn{conn, bufio.NewReader(conn)}
	if first, err := peeked.reader.Peek(1); err != nil || first[0] != handshakeRecord {
		return peeked, "", err
	}
	if c == nil {
		return nil, "", fmt.Errorf("%w: this keeper has no --zabbix-tls-cert-file", errHandshake)
	}
	secure := tls.Server(peeked, &tls.Config{
		GetCertificate:         c.own.Get,
		ClientAuth:             tls.RequireAndVerifyClientCert,
		ClientCAs:              c.authorities,
		SessionTicketsDisabled: true,
	})
	if err := secure.Handshake(); err != nil {
		return nil, "", fmt.Errorf("%w (the keepers take certificates, not PSK): %w", errHandshake, err)
	}
	return secure, subjectOf(secure.ConnectionState().PeerCertificates[0]), nil
}

// connect starts TLS towards the passive proxy with the given subject. c may be nil.
func (c *credentials) connect(conn net.Conn, subject string) (net.Conn, error) {
	if c == nil {
		return nil, errors.New("the proxy requires TLS, but this keeper has no --zabbix-tls-cert-file")
	}
	secure := tls.Client(conn, &tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.own.Get(nil) },
		InsecureSkipVerify:   true, // Zabbix identifies a peer by its subject, not by a host name
		VerifyConnection:     func(state tls.ConnectionState) error { return c.verify(state.PeerCertificates, subject) },
	})
	if err := secure.Handshake(); err != nil {
		return nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return secure, nil
}

func (c *credentials) verify(chain []*x509.Certificate, subject string) error {
	options := x509.VerifyOptions{Roots: c.authorities, Intermediates: x509.NewCertPool()}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return err
	}
	if shown := subjectOf(chain[0]); shown != subject {
		return fmt.Errorf("the proxy showed another subject: %s", shown)
	}
	return nil
}

// attributeNames are OpenSSL's names for the attributes that Go prints in hex or in upper case.
var attributeNames = map[string]string{
	"1.2.840.113549.1.9.1": "emailAddress", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
	"2.5.4.5": "serialNumber", "2.5.4.9": "street", "2.5.4.17": "postalCode",
}

// subjectOf writes a subject as OpenSSL does with -nameopt RFC2253. Subject.String would reorder the attributes.
func subjectOf(cert *x509.Certificate) string {
	var parts []string
	for _, attribute := range slices.Backward(cert.Subject.Names) {
		part := pkix.RDNSequence{{attribute}}.String()
		if name := attributeNames[attribute.Type.String()]; name != "" {
			escaped := pkix.Name{CommonName: fmt.Sprint(attribute.Value)}.String()
			part = name + "=" + strings.TrimPrefix(escaped, "CN=")
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ",")
}

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
