package mysql

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"time"
)

// pinned is what PinnedCertificates has found for a certificate.
type pinned struct {
	shown *x509.Certificate
	text  string
	at    time.Time
}

// pinnedFor is how long that is used. The search for a CA verifies signatures, and each heartbeat asks.
const pinnedFor = time.Minute

// PinnedCertificates returns, in PEM, what a second site verifies this proxy with: the certificate that a replica's TLS gets, and
// the CA at the end of its chain, without which a server's OpenSSL accepts none. It returns "" if neither the certificate's file nor
// the system has that CA.
func (srv *Server) PinnedCertificates() string {
	cert := srv.shownToReplicas()
	if cert == nil {
		return ""
	}
	last := srv.pinned.Load()
	if last == nil || last.shown != cert.Leaf || time.Since(last.at) > pinnedFor {
		last = &pinned{cert.Leaf, withRoot(cert), time.Now()}
		srv.pinned.Store(last)
	}
	return last.text
}

// SelfSigned returns, in PEM, the certificate that a replica's TLS gets. It returns "" unless that is its own issuer.
func (srv *Server) SelfSigned() string {
	if cert := srv.shownToReplicas(); cert != nil && isOwnIssuer(cert.Leaf) {
		return inPEM(cert.Leaf)
	}
	return ""
}

func (srv *Server) shownToReplicas() *tls.Certificate {
	if srv.tls == nil {
		return nil
	}
	cert, err := srv.tls.GetCertificate(&tls.ClientHelloInfo{SupportedVersions: []uint16{tls.VersionTLS13}})
	if err != nil || cert.Leaf == nil {
		return nil
	}
	return cert
}

func withRoot(cert *tls.Certificate) string {
	if isOwnIssuer(cert.Leaf) {
		return inPEM(cert.Leaf)
	}
	roots, err := x509.SystemCertPool()
	if err != nil { // the file may still have the CA
		roots = x509.NewCertPool()
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	if time.Now().After(cert.Leaf.NotAfter) { // it stays pinned, so that the other site refuses it instead of verifying nothing
		options.CurrentTime = cert.Leaf.NotAfter
	}
	for _, raw := range cert.Certificate[1:] {
		switch issuer, err := x509.ParseCertificate(raw); {
		case err != nil:
			return ""
		case isOwnIssuer(issuer):
			options.Roots.AddCert(issuer)
		default:
			options.Intermediates.AddCert(issuer)
		}
	}
	chains, err := cert.Leaf.Verify(options)
	if err != nil {
		return ""
	}
	return inPEM(cert.Leaf) + inPEM(chains[0][len(chains[0])-1])
}

func isOwnIssuer(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

func inPEM(c *x509.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
}
