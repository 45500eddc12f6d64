package conf

import (
	"crypto/x509"
	"encoding/base64"
)

const authorityKey = "tls_authority"

// Authority returns the certificate of TLSAuthority, which must not be empty.
func (g *HostGroup) Authority() (*x509.Certificate, error) {
	der, err := base64.StdEncoding.DecodeString(g.TLSAuthority)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func readAuthority(m *mapping, g *HostGroup) {
	var given bool
	if g.TLSAuthority, given = m.text(authorityKey); !given {
		return
	}
	if _, err := g.Authority(); err != nil {
		m.fail(authorityKey, "must be one certificate in base64, without the lines BEGIN and END; `zeroctl group encrypt` writes it")
	}
}
