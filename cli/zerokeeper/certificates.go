package main

import "github.com/zerokeeper/zero/cli/internal/expiry"

// certificateFiles lists the certificates and CAs that the keeper loads.
func (o *options) certificateFiles() []expiry.File {
	port := o.monitoring.Exchange.Port
	return []expiry.File{
		expiry.Chain("zabbix-tls-cert-file", port.CertFile, port.KeyFile),
		expiry.CA("zabbix-tls-ca-file", port.CAFile),
		expiry.CA("remote-write-ca-file", o.monitoring.RemoteWrite.CAFile),
	}
}
