package exchange

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/zabbix"
)

var errHandshake = errors.New("the TLS handshake failed")

// credentials are the keeper's certificate and the authorities of its Zabbix peers.
type credentials struct {
	own         *auth.Certificates
	authorities *auth.Authorities
}

func loadCredentials(p Port, log hclog.Logger) (*credentials, error) {
	own, err := auth.Load(p.CertFile, p.KeyFile, log)
	if err != nil {
		return nil, fmt.Errorf("--zabbix-tls-cert-file: %w", err)
	}
	if cert, err := own.Get(nil); err != nil || cert.Leaf.PublicKeyAlgorithm != x509.RSA {
		return nil, fmt.Errorf("--zabbix-tls-cert-file: %s has no RSA key, which the default ciphers of Zabbix need", p.CertFile)
	}
	authorities, err := auth.LoadCA(p.CAFile, log)
	if err != nil {
		return nil, fmt.Errorf("--zabbix-tls-ca-file: %w", err)
	}
	return &credentials{own, authorities}, nil
}

// accept completes a TLS handshake if the caller starts one, and returns the caller's verified certificate.
// c may be nil.
func (c *credentials) accept(conn net.Conn) (_ net.Conn, peer *x509.Certificate, _ error) {
	const handshakeRecord = 0x16
	peeked := &peekedConn{conn, bufio.NewReader(conn)}
	if first, err := peeked.reader.Peek(1); err != nil || first[0] != handshakeRecord {
		return peeked, nil, err
	}
	secure := tls.Server(peeked, &tls.Config{GetConfigForClient: c.configFor})
	if err := secure.Handshake(); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return secure, secure.ConnectionState().PeerCertificates[0], nil
}

func (c *credentials) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if _, err := zabbix.RefusePSK(hello); err != nil {
		return nil, err
	}
	if c == nil {
		return nil, errors.New("this keeper has no --zabbix-tls-cert-file")
	}
	return &tls.Config{
		GetCertificate:         c.own.Get,
		ClientAuth:             tls.RequireAndVerifyClientCert,
		ClientCAs:              c.authorities.Pool(),
		SessionTicketsDisabled: true,
	}, nil
}

// connect starts TLS towards the passive proxy with the given subject. c may be nil.
func (c *credentials) connect(conn net.Conn, subject string) (net.Conn, error) {
	if c == nil {
		return nil, errors.New("the proxy requires TLS, but this keeper has no --zabbix-tls-cert-file")
	}
	secure := tls.Client(conn, &tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.own.Get(nil) },
		InsecureSkipVerify:   true, // Zabbix identifies a peer by its subject, not by a host name
		VerifyConnection: func(state tls.ConnectionState) error {
			return c.authorities.VerifySubject(state.PeerCertificates, subject)
		},
	})
	if err := secure.Handshake(); err != nil {
		return nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return secure, nil
}

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
