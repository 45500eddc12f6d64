package main

import "github.com/zerokeeper/zero/cli/internal/expiry"

// certificateFiles lists the certificates and CAs that the agent loads.
func (o *options) certificateFiles() []expiry.File {
	return []expiry.File{
		expiry.Chain("grpc-tls-cert", o.grpc.Cert, o.grpc.Key),
		expiry.CA("grpc-tls-ca", o.grpc.CA),
		expiry.CA("backup-s3-ca", o.backup.storage.CAFile),
		expiry.Chain("replication-tls-cert", o.replTLS.cert, o.replTLS.key),
		expiry.CA("replication-tls-ca", o.replTLS.ca),
	}
}
