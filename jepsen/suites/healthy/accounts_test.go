package healthy

import (
	"os"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const agentUsers = "zero_agent@localhost, zero_agent@'127.0.0.1'"

var accountEntries = []*entry{
	revoked("READ_ONLY ADMIN", "SYSTEM_VARIABLES_ADMIN"), revoked("REPLICATION SLAVE ADMIN", "REPLICATION_SLAVE_ADMIN"),
	revoked("REPLICATION MASTER ADMIN", "REPLICATION CLIENT"), revoked("CONNECTION ADMIN", "CONNECTION_ADMIN"),
	revoked("RELOAD", "RELOAD"), revoked("BINLOG ADMIN", "BINLOG_ADMIN"),
	{name: "revoked-process-on-primary", kinds: kinds("agent-privileges"), do: func(s *site, _ *server) effect {
		s.primary().local("REVOKE PROCESS ON *.* FROM " + agentUsers)
		return effect{subject: s.primary().Addr()}
	}},
	{name: "revoked-replication-slave", kinds: kinds("source-refused"), do: func(_ *site, r *server) effect {
		r.local("REVOKE REPLICATION SLAVE ON *.* FROM zero_repl")
		return effect{}
	}},
	altered("agent-password-changed", kinds("agent-login-refused"), "ALTER USER zero_agent@localhost IDENTIFIED BY 'other'",
		"ALTER USER zero_agent@localhost IDENTIFIED BY '"+fleet.AgentPassword+"'"),
	altered("replication-password-changed", kinds("source-refused"), "ALTER USER zero_repl IDENTIFIED BY 'other'",
		"ALTER USER zero_repl IDENTIFIED BY '"+fleet.ReplicationPassword+"'"),
	// The server's error is that of a wrong password, and no printed command may lower a REQUIRE.
	{name: "replication-needs-tls", kinds: kinds("source-refused"), do: func(_ *site, r *server) effect {
		const clause = "REQUIRE X509"
		r.local("ALTER USER zero_repl " + clause)
		return effect{advice: clause, undo: func() { r.local("ALTER USER zero_repl REQUIRE SSL") }}
	}},
	{name: "probe-account-locked", kinds: kinds("probe-refused"), do: func(s *site, r *server) effect {
		r.local("ALTER USER zero_probe ACCOUNT LOCK")
		r.disconnect("zero_probe")
		return effect{undo: s.restores(r, "ALTER USER zero_probe ACCOUNT UNLOCK")}
	}},
	altered("client-password-changed", kinds("replica-differs"), "ALTER USER app IDENTIFIED BY 'other'", "ALTER USER app IDENTIFIED BY '"+password+"'"),
	altered("client-password-expired", kinds("replica-differs"), "ALTER USER app PASSWORD EXPIRE", "ALTER USER app IDENTIFIED BY '"+password+"'"),
	altered("client-may-not-write", kinds("replica-differs"), "REVOKE INSERT ON shop.* FROM app", "GRANT INSERT ON shop.* TO app"),
	{name: "account-bypasses-read-only", only: testkit.FlavorMariaDB, kinds: kinds("read-only-bypassed"), do: func(s *site, _ *server) effect {
		p := s.primary()
		p.local("CREATE USER batch IDENTIFIED BY 'batch'", "GRANT INSERT, READ_ONLY ADMIN ON *.* TO batch")
		return effect{subject: p.Addr(), undo: func() { p.local("DROP USER batch") }}
	}},
	{name: "replication-password-file-lost", kinds: kinds("agent-secret"), uses: startup, do: func(s *site, r *server) effect {
		return effect{undo: s.hide(fileOf(s.secret(r.agent.Name()+"-replication", fleet.ReplicationPassword)))}
	}},
	{name: "client-password-file-lost", kinds: kinds("secret-unreadable"), uses: startup, do: func(s *site, _ *server) effect {
		return effect{subject: group, undo: s.hide(s.path("app-password"))}
	}},

	{name: "new-account", do: func(s *site, _ *server) effect {
		s.primary().sql("CREATE USER report IDENTIFIED BY 'report'", "GRANT SELECT ON shop.* TO report")
		return effect{}
	}},
	{name: "account-on-one-replica", do: func(_ *site, r *server) effect {
		r.local("CREATE USER exporter IDENTIFIED BY 'exporter'", "GRANT PROCESS, "+pick("REPLICA MONITOR", "REPLICATION CLIENT")+" ON *.* TO exporter")
		return effect{}
	}},
}

// revoked takes a privilege, or its counterpart on MySQL, from a replica's agent.
func revoked(privilege, counterpart string) *entry {
	name := "revoked-" + strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(privilege))
	return &entry{name: name, kinds: kinds("agent-privileges"), do: func(_ *site, r *server) effect {
		r.local("REVOKE " + pick(privilege+withSuper(privilege), counterpart) + " ON *.* FROM " + agentUsers)
		return effect{}
	}}
}

// withSuper adds SUPER to a privilege that it includes on MariaDB 10. An agent that manages events has both.
func withSuper(privilege string) string {
	if slices.Contains([]string{"BINLOG ADMIN", "CONNECTION ADMIN", "REPLICATION SLAVE ADMIN"}, privilege) {
		return ", SUPER"
	}
	return ""
}

// altered changes one replica in a way for which status can know no command.
func altered(name string, kinds []string, statement, undo string) *entry {
	return &entry{name: name, kinds: kinds, do: func(s *site, r *server) effect {
		r.local(statement)
		return effect{undo: s.restores(r, undo)}
	}}
}

// restores returns the undo of a change to r's accounts. A clone copies its donor's accounts.
func (s *site) restores(r *server, statement string) (undo func()) {
	return func() {
		for _, server := range s.servers {
			if server == r || server.rebuilt && server.Running() {
				server.local(statement)
			}
		}
	}
}

// hide moves a file away.
func (s *site) hide(file string) (undo func()) {
	s.must(os.Rename(file, file+".hidden"))
	return func() { s.must(os.Rename(file+".hidden", file)) }
}
