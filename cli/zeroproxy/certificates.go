package main

import (
	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/proxy"
)

// zabbixFiles lists the certificates and CAs that a proxy without MySQL clients loads.
// A node's certificate is not among them, because its peers check only the fingerprint.
func (o *options) zabbixFiles() []expiry.File {
	return []expiry.File{
		expiry.Chain("zabbix-tls-cert-file", o.zabbix.cert, o.zabbix.key),
		expiry.CA("zabbix-tls-ca-file", o.zabbix.ca),
	}
}

// certificateFiles lists the certificates and CAs that a proxy with MySQL clients loads.
// The self-signed default certificate appears only in the metric of clientTLS.
func (o *options) certificateFiles(p *proxy.Proxy) []expiry.File {
	files := o.zabbixFiles()
	if o.tls {
		files = append(files, expiry.Chain("tls-cert", o.tlsCert, o.tlsKey))
	}
	for _, path := range p.CAFiles() {
		files = append(files, expiry.CA("tls_ca", path))
	}
	return files
}
