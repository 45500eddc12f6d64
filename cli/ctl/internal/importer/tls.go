package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// tlsFindings advises on replicas whose TLS is missing beside others', or accepts any source.
func tlsFindings(replicas []Server) (list []Finding) {
	encrypted := slices.IndexFunc(replicas, func(r Server) bool { return r.ReplicationTLS != nil })
	for _, r := range replicas {
		switch t := r.ReplicationTLS; {
		case t == nil && r.Reachable && encrypted >= 0:
			list = append(list, Finding{Server: r.Address, Rule: mysql.RuleReplicationTLS, Input: "off, and on at " + replicas[encrypted].Address,
				Detail: "this replica stays in clear text, unless its agent gets --replication-tls"})
		case t != nil && !t.Verify:
			list = append(list, Finding{Server: r.Address, Rule: mysql.RuleReplicationTLS, Input: "on, without verification of the host",
				Detail: "give its agent --replication-tls-ca and --replication-tls-verify, if the certificates name the servers' hosts"})
		}
	}
	return list
}

// tlsComment renders the agents' settings for each replica's TLS, as comments of the configuration.
func tlsComment(replicas []Server) string {
	var b strings.Builder
	for _, r := range replicas {
		t := r.ReplicationTLS
		if t == nil {
			continue
		}
		if b.Len() == 0 {
			b.WriteString("# Replication uses TLS, and the agents keep it. To enforce it, put these keys into zeroagent.yaml, also on the primary.\n")
		}
		fmt.Fprintf(&b, "# For %s:\n#   replication-tls: true\n", text.Printable(r.Address, false))
		for _, file := range [][2]string{{"ca", t.CA}, {"cert", t.Cert}, {"key", t.Key}} {
			if file[1] != "" {
				fmt.Fprintf(&b, "#   replication-tls-%s: %q\n", file[0], file[1])
			}
		}
		if t.Verify {
			b.WriteString("#   replication-tls-verify: true\n")
		}
	}
	return b.String()
}
