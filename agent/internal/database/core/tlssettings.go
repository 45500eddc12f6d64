package core

import (
	"cmp"
	"errors"
)

// ReplicationTLS is the TLS of a replica's connection to its source. The database server reads the files. The agent
// reads them too, for its own logins with the replication account.
type ReplicationTLS struct {
	Enabled bool
	CA      string // PEM file with the authorities that must have signed the source's certificate; optional
	Cert    string // client certificate; optional
	Key     string // its key
	// Verify checks that the certificate names the source's host. Without a CA the system's authorities count, and
	// MariaDB 11.4 and later also accept a source that proves its certificate with the account's password.
	Verify bool

	CAPath  string // directory with further authorities
	CRL     string // revocation list, which only the server checks
	CRLPath string // directory with revocation lists
	Cipher  string // OpenSSL's list of ciphers, which only the server applies
}

func (t ReplicationTLS) validate() error {
	if !t.Enabled && t != (ReplicationTLS{}) {
		return errors.New("replication TLS: settings given but not enabled")
	}
	return nil
}

// over returns had with every setting that t states. The result is never weaker than had.
func (t ReplicationTLS) over(had ReplicationTLS) ReplicationTLS {
	if t.Cert == "" {
		t.Cert, t.Key = had.Cert, had.Key
	}
	t.Enabled, t.Verify = t.Enabled || had.Enabled, t.Verify || had.Verify
	t.CA, t.CAPath = cmp.Or(t.CA, had.CA), cmp.Or(t.CAPath, had.CAPath)
	t.CRL, t.CRLPath = cmp.Or(t.CRL, had.CRL), cmp.Or(t.CRLPath, had.CRLPath)
	t.Cipher = cmp.Or(t.Cipher, had.Cipher)
	return t
}

// Describe says in a few words how well the connection is protected.
func (t ReplicationTLS) Describe() string {
	switch {
	case !t.Enabled:
		return "off"
	case t.Verify:
		return "on, verified"
	}
	return "on, host name not verified"
}

// LacksTLS reports whether r lacks a setting of Config.ReplicationTLS. Follow applies the settings.
func (s *Server) LacksTLS(r *Replication) bool {
	return r != nil && s.Cfg.ReplicationTLS.over(r.TLSSettings) != r.TLSSettings
}
