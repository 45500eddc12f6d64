package monitor

import (
	"crypto/tls"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// LoadTLS returns the TLS settings for both modes. The server needs a certificate from the CA, with the given subject.
func LoadTLS(caFile, certFile, keyFile, subject string, log hclog.Logger) (*tls.Config, error) {
	roots, err := auth.LoadCA(caFile, log)
	if err != nil {
		return nil, err
	}
	own, err := auth.Load(certFile, keyFile, log)
	if err != nil {
		return nil, err
	}
	verify := func(s tls.ConnectionState) error {
		if err := roots.VerifySubject(s.PeerCertificates, subject); err != nil {
			return fmt.Errorf("the Zabbix server does not match --zabbix-tls-ca-file and --zabbix-tls-subject %q: %w", subject, err)
		}
		return nil
	}
	return &tls.Config{
		MinVersion:           tls.VersionTLS12,
		GetConfigForClient:   zabbix.RefusePSK,
		GetCertificate:       own.Get,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own.Get(nil) },
		// Zabbix identifies a peer by its subject, so its certificates often have no host name. VerifyConnection replaces the standard check.
		InsecureSkipVerify:     true,
		ClientAuth:             tls.RequireAnyClientCert,
		VerifyConnection:       verify,
		SessionTicketsDisabled: true,
	}, nil
}
