package api

// ReplicationTLS is the TLS of a replica's connection to its source, as CHANGE MASTER takes it. It holds paths on a
// database host, and no secret.
type ReplicationTLS struct {
	Enabled bool   `json:"enabled"`
	CA      string `json:"ca,omitempty"`
	Cert    string `json:"cert,omitempty"`
	Key     string `json:"key,omitempty"`
	Verify  bool   `json:"verify,omitempty"`
	CAPath  string `json:"caPath,omitempty"`
	CRL     string `json:"crl,omitempty"`
	CRLPath string `json:"crlPath,omitempty"`
	Cipher  string `json:"cipher,omitempty"`
}
