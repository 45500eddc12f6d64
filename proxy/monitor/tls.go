package monitor

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
)

// LoadTLS returns the TLS settings for both modes. The server needs a certificate from the CA, with the given subject.
func LoadTLS(caFile, certFile, keyFile, subject string, log hclog.Logger) (*tls.Config, error) {
	roots, err := auth.ReadCA(caFile)
	if err != nil {
		return nil, err
	}
	own, err := auth.Load(certFile, keyFile, log)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:           tls.VersionTLS12,
		GetCertificate:       own.Get,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own.Get(nil) },
		// Zabbix identifies a peer by its subject, so its certificates often have no host name. verifyServer replaces the standard check.
		InsecureSkipVerify:     true,
		ClientAuth:             tls.RequireAnyClientCert,
		VerifyConnection:       func(s tls.ConnectionState) error { return verifyServer(s.PeerCertificates, roots, subject) },
		SessionTicketsDisabled: true,
	}, nil
}

func verifyServer(chain []*x509.Certificate, roots *x509.CertPool, subject string) error {
	if len(chain) == 0 {
		return errors.New("the Zabbix server sent no certificate")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("verify the Zabbix server's certificate: %w", err)
	}
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(chain[0].RawSubject, &name); err != nil {
		return fmt.Errorf("read the Zabbix server's subject: %w", err)
	}
	if name.String() != subject {
		return fmt.Errorf("the Zabbix server's certificate has the subject %q, but --zabbix-tls-subject is %q", name, subject)
	}
	return nil
}
