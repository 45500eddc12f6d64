package mysql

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

// parseTLS reads a row of SHOW SLAVE STATUS. Without MASTER_SSL the other options have no effect.
func parseTLS(row record) ReplicationTLS {
	if row["Master_SSL_Allowed"] != "Yes" {
		return ReplicationTLS{}
	}
	t := ReplicationTLS{
		Enabled: true, Verify: row["Master_SSL_Verify_Server_Cert"] == "Yes",
		CA: row["Master_SSL_CA_File"], CAPath: row["Master_SSL_CA_Path"],
		Cert: row["Master_SSL_Cert"], Key: row["Master_SSL_Key"], Cipher: row["Master_SSL_Cipher"],
		CRL: row["Master_SSL_Crl"], CRLPath: row["Master_SSL_Crlpath"],
	}
	if t.CRL == t.CA && t.CRLPath == t.CAPath { // some releases show the authorities in these two columns
		t.CRL, t.CRLPath = "", ""
	}
	return t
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

// options returns the settings as options of CHANGE MASTER. q quotes a value.
func (t ReplicationTLS) options(q func(what, v string, limit int) string) []string {
	set := []string{
		"MASTER_SSL=" + bit(t.Enabled),
		"MASTER_SSL_CA=" + q("replication CA", t.CA, maxPathLiteral),
		"MASTER_SSL_CERT=" + q("replication certificate", t.Cert, maxPathLiteral),
		"MASTER_SSL_KEY=" + q("replication key", t.Key, maxPathLiteral),
		"MASTER_SSL_VERIFY_SERVER_CERT=" + bit(t.Verify),
		"MASTER_SSL_CAPATH=" + q("replication CA directory", t.CAPath, maxPathLiteral),
		"MASTER_SSL_CIPHER=" + q("replication ciphers", t.Cipher, maxPathLiteral),
	}
	if t.CRL != "" || t.CRLPath != "" { // never cleared, because parseTLS may not see them
		set = append(set, "MASTER_SSL_CRL="+q("revocation list", t.CRL, maxPathLiteral),
			"MASTER_SSL_CRLPATH="+q("revocation directory", t.CRLPath, maxPathLiteral))
	}
	return set
}

// describe says in a few words how well the connection is protected.
func (t ReplicationTLS) describe() string {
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
	return r != nil && s.cfg.ReplicationTLS.over(r.TLSSettings) != r.TLSSettings
}
