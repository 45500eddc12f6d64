package main

import (
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon/settings"
)

// replicationTLSOptions are the least TLS of this server's replication.
type replicationTLSOptions struct {
	on, verify    bool
	ca, cert, key string
}

func (t *replicationTLSOptions) flags() []settings.Flag {
	return []settings.Flag{
		{Name: "replication-tls", Value: &t.on, Usage: "replicate over TLS; the other replication TLS flags imply it, and without any a replica keeps the TLS that it has"},
		{Name: "replication-tls-ca", Value: &t.ca, Arg: "path", Usage: "CAs that must sign the source's certificate (PEM)"},
		{Name: "replication-tls-verify", Value: &t.verify, Usage: "verify that the source's certificate names its host, as the configuration writes it"},
		{Name: "replication-tls-cert", Value: &t.cert, Arg: "path", Usage: "client certificate that this server replicates with (PEM)"},
		{Name: "replication-tls-key", Value: &t.key, Arg: "path", Usage: "key of --replication-tls-cert (PEM)"},
	}
}

// validate reads no file. A file that is missing or wrong raises an alarm, and must not keep the agent from its lease.
func (t *replicationTLSOptions) validate() error {
	if (t.cert == "") != (t.key == "") {
		return fmt.Errorf("--replication-tls-cert and --replication-tls-key: give both or neither")
	}
	for _, f := range [][2]string{{"ca", t.ca}, {"cert", t.cert}, {"key", t.key}} {
		if f[1] != "" && !filepath.IsAbs(f[1]) {
			return fmt.Errorf("--replication-tls-%s %q: want an absolute path, because the database server reads the file", f[0], f[1])
		}
	}
	return nil
}

func (t *replicationTLSOptions) settings() mysql.ReplicationTLS {
	return mysql.ReplicationTLS{Enabled: *t != replicationTLSOptions{}, CA: t.ca, Cert: t.cert, Key: t.key, Verify: t.verify}
}

// require makes the replication account demand what the flags give. Without flags the account keeps its demands.
func (t *replicationTLSOptions) require(p *mysql.InitParams) {
	p.ReplicationTLS, p.ReplicationX509, p.KeepRequire = t.settings().Enabled, t.cert != "", true
}
