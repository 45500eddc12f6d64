package dbserver

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
)

// clientsCAFile has a copy of MySQL's ca.pem, which goes on judging the clients' certificates.
const clientsCAFile = "zero-clients-ca.pem"

// generated are the certificates that MySQL makes in its data directory. The server's names no host, so no proxy can verify it.
type generated struct {
	ca, server tls.Certificate
	files      map[string][]byte
}

var errNotGenerated = errors.New("the server's certificate is not the one that MySQL has generated")

func (f Facts) readGenerated() (g generated, _ error) {
	if v := f.Variables; v["ssl_cert"] != "server-cert.pem" || v["ssl_key"] != "server-key.pem" || v["ssl_ca"] != "ca.pem" {
		return g, errNotGenerated
	}
	dir, err := os.OpenRoot(f.Variables["datadir"])
	if err != nil {
		return g, err
	}
	defer dir.Close()
	g.files = map[string][]byte{}
	for _, name := range []string{"ca.pem", "ca-key.pem", "server-cert.pem", "server-key.pem"} {
		if g.files[name], err = dir.ReadFile(name); err != nil {
			return g, err
		}
	}
	if g.ca, err = tls.X509KeyPair(g.files["ca.pem"], g.files["ca-key.pem"]); err != nil {
		return g, err
	}
	if g.server, err = tls.X509KeyPair(g.files["server-cert.pem"], g.files["server-key.pem"]); err != nil {
		return g, err
	}
	if !strings.HasSuffix(g.server.Leaf.Subject.CommonName, "_Auto_Generated_Server_Certificate") { // an owner may use the same file names
		return g, errNotGenerated
	}
	return g, g.server.Leaf.CheckSignatureFrom(g.ca.Leaf)
}

// CanRecertify reports whether the server is in use with MySQL's generated certificate, and has the files for Recertify.
func (f Facts) CanRecertify() bool {
	_, err := f.readGenerated()
	return err == nil && !f.Empty()
}

// chain certifies the server's key with the group's CA, and that CA with MySQL's, so that a client may trust either.
func (g generated) chain(ca Authority, host string) (leaf, cross []byte, err error) {
	template := serverTemplate(host)
	template.NotBefore, template.NotAfter = validFrom, validUntil
	template.KeyUsage |= x509.KeyUsageKeyEncipherment // for clients with RSA key exchange
	leaf, err = x509.CreateCertificate(rand.Reader, template, ca.certificate, g.server.Leaf.PublicKey, ca.key)
	if err != nil {
		return nil, nil, err
	}
	cross, err = x509.CreateCertificate(rand.Reader, &x509.Certificate{
		RawSubject: ca.certificate.RawSubject, SubjectKeyId: ca.certificate.SubjectKeyId, NotBefore: validFrom, NotAfter: validUntil,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, // the group's CA must not satisfy REQUIRE X509
	}, g.ca.Leaf, ca.certificate.PublicKey, g.ca.PrivateKey)
	return encodePEM("CERTIFICATE", leaf), encodePEM("CERTIFICATE", cross), err
}

// Recertify gives the server a certificate of the group's CA, at once and in ReplicationFile. Open sessions go on, and so do
// clients that verify it against MySQL's ca.pem, or that log in with a certificate of that CA.
func (s *Server) Recertify(ctx context.Context, a Admin, ca Authority) error {
	g, err := s.Found.readGenerated()
	if err != nil {
		return fmt.Errorf("read MySQL's certificates: %w", err)
	}
	leaf, cross, err := g.chain(ca, s.IP)
	if err != nil {
		return fmt.Errorf("make the certificate of %s: %w", s.IP, err)
	}
	for name, content := range map[string][]byte{
		caFile: encodePEM("CERTIFICATE", ca.certificate.Raw), certificateFile: slices.Concat(leaf, cross), keyFile: g.files["server-key.pem"],
		clientsCAFile: slices.Concat(cross, g.files["ca.pem"]), // MySQL verifies its own certificate with this file alone
	} {
		if err := durable.Write(s.file(name), content, 0o640); err != nil {
			return err
		}
		if err := os.Chown(s.file(name), -1, s.Process.GID); err != nil {
			return err
		}
	}
	certificate, key, clients := s.file(certificateFile), s.file(keyFile), s.file(clientsCAFile)
	// The reload comes first, because a server that refuses the files keeps its old certificate, and must start with that too.
	if err := a.reloadTLS(ctx, certificate, key, clients); err != nil {
		was := s.Found.Variables
		return errors.Join(fmt.Errorf("load %s: %w", certificate, err), a.reloadTLS(ctx, was["ssl_cert"], was["ssl_key"], was["ssl_ca"]))
	}
	return s.setOptions("ssl_cert = "+certificate, "ssl_key = "+key, "ssl_ca = "+clients)
}

func (a Admin) reloadTLS(ctx context.Context, certificate, key, ca string) error {
	return a.Exec(ctx, fmt.Sprintf("SET GLOBAL ssl_cert = _utf8mb4 X'%x', GLOBAL ssl_key = _utf8mb4 X'%x', GLOBAL ssl_ca = _utf8mb4 X'%x'", certificate, key, ca),
		"ALTER INSTANCE RELOAD TLS")
}
