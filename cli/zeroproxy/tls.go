package main

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/transport/auth"
)

var tlsVersions = map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}

// clientTLS returns the TLS configuration for MySQL clients, or nil if TLS is off.
func (o *options) clientTLS(env *daemon.Env) (*tls.Config, error) {
	if !o.tls {
		return nil, nil
	}
	certificates, err := o.certificates(env)
	if err != nil {
		return nil, fmt.Errorf("TLS for MySQL clients: %w", err)
	}
	env.Registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "zero_proxy_certificate_expiry_seconds", Help: "When the certificate for MySQL clients expires, in unix time.",
	}, func() float64 { return float64(certificates.Expiry().Unix()) }))
	cfg := &tls.Config{GetCertificate: certificates.Get, MinVersion: tlsVersions[o.tlsLeast]}
	// A client gets only an alert of TLS, which does not name the flag. Scanners try old versions too, so one line must do.
	var told sync.Once
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.ContainsFunc(hello.SupportedVersions, func(v uint16) bool { return v >= cfg.MinVersion }) {
			told.Do(func() {
				env.Log.Warn("a client is refused for its old version of TLS: upgrade it, turn its TLS off, or lower --tls-min-version",
					"client", hello.Conn.RemoteAddr(), "minimum", o.tlsLeast)
			})
		}
		return nil, nil
	}
	for _, s := range tls.CipherSuites() {
		cfg.CipherSuites = append(cfg.CipherSuites, s.ID)
	}
	// Clients of MySQL 5.7 and earlier built with yaSSL need these suites, and use TLS whenever it is offered.
	for _, s := range tls.InsecureCipherSuites() {
		if strings.HasPrefix(s.Name, "TLS_RSA_WITH_AES_") {
			cfg.CipherSuites = append(cfg.CipherSuites, s.ID)
		}
	}
	return cfg, nil
}

func (o *options) certificates(env *daemon.Env) (*auth.Certificates, error) {
	log := env.Log.Named("tls")
	if o.tlsCert == "" {
		return auth.Own(o.data, o.name, log)
	}
	key := o.tlsKey
	if key == "" {
		key = o.tlsCert
	}
	return auth.Load(o.tlsCert, key, log)
}
