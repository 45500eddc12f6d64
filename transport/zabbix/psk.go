package zabbix

import (
	"crypto/tls"
	"errors"
	"slices"
)

// ErrPSK means that a peer has begun TLS with a pre-shared key.
var ErrPSK = errors.New("the peer offers a pre-shared key (PSK), but zero needs certificates: set TLSConnect=cert there")

const extensionPSK = 41

// certificateRequired is a record with that fatal alert, which the peer logs by name. Package tls would report an internal error.
var certificateRequired = []byte{21, 3, 3, 0, 2, 2, 116}

// RefusePSK is a tls.Config.GetConfigForClient. It returns ErrPSK for a client that offers a pre-shared key, and no cipher suite for certificates.
func RefusePSK(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	offersKey := slices.Contains(hello.Extensions, extensionPSK) || slices.ContainsFunc(hello.CipherSuites, isPSKSuite)
	takesCertificates := slices.ContainsFunc(append(tls.CipherSuites(), tls.InsecureCipherSuites()...), func(s *tls.CipherSuite) bool {
		return slices.Contains(s.SupportedVersions, tls.VersionTLS12) && slices.Contains(hello.CipherSuites, s.ID)
	})
	if !offersKey || takesCertificates {
		return nil, nil
	}
	_, err := hello.Conn.Write(certificateRequired)
	return nil, errors.Join(ErrPSK, err)
}

// isPSKSuite knows the cipher suites of TLS 1.2 with a pre-shared key.
func isPSKSuite(id uint16) bool {
	ranges := [][2]uint16{{0x008a, 0x0095}, {0x00a8, 0x00b9}, {0xc033, 0xc03b}, {0xc0a4, 0xc0ab}, {0xccab, 0xccae}}
	return slices.ContainsFunc(ranges, func(r [2]uint16) bool { return r[0] <= id && id <= r[1] })
}
