package mysql

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// defaultHTTP is the default of the agent's --http.
const defaultHTTP = "127.0.0.1:7301"

// InitParams says what InitSQL prepares a server for.
type InitParams struct {
	AgentUser     string
	AgentHosts    []string // host patterns that the agent connects from; nil: localhost and 127.0.0.1
	AgentPassword string

	ReplicationUser     string
	ReplicationHost     string // host pattern that replicas connect from; empty: %
	ReplicationPassword string
	ReplicationTLS      bool // require TLS of replicas
	ReplicationX509     bool // require a client certificate too
	KeepRequire         bool // without ReplicationTLS, an existing account keeps its REQUIRE clause

	ProbeUser     string // account for the proxies' probes; empty: none
	ProbeHost     string // host pattern that proxies connect from; empty: %
	ProbePassword string // empty: an existing account keeps its password, a new account gets the agent's

	ImportUser     string // account for zeroctl group import; empty: none
	ImportHost     string // host pattern that the operator connects from
	ImportPassword string

	BackupUser     string // account for mariadb-backup, on AgentHosts; empty: none
	BackupPassword string

	LocalOnly    bool   // leave out the accounts of replicas and proxies
	ManageEvents bool   // grant SUPER for the event scheduler
	SemiSync     bool   // show the settings of semi-sync
	ServerID     uint32 // 0: print a placeholder
	ServerConf   string // the file of --server-conf; empty: print a placeholder
	ReportHost   string // the server's name for other hosts; empty: print a placeholder
	HTTP         string // the agent's --http, empty: the default
	ReportPort   uint16 // 0: 3306
	LogBin       string // name of a new server's binary log; empty: keep the existing name
}

// agentGrants are the least privileges that this package needs on MariaDB 10.11. The tests use them, and DESIGN.md
// explains each.
var agentGrants = []string{
	"BINLOG ADMIN", "BINLOG MONITOR", "CONNECTION ADMIN", "PROCESS", "READ_ONLY ADMIN", "RELOAD",
	"REPLICA MONITOR", "REPLICATION MASTER ADMIN", "REPLICATION SLAVE ADMIN",
}

// agentTables are the tables that the agent reads.
var agentTables = []string{"mysql.event", "mysql.global_priv", "mysql.roles_mapping"}

// Names go unescaped into SQL and a configuration file.
var (
	userPattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,79}$`)
	hostPattern = regexp.MustCompile(`^[A-Za-z0-9_.:%/-]{1,255}$`)
)

// InitSQL returns the SQL that an administrator runs on each server, with the server's settings as comments. The SQL
// can be rerun, also to change a password. It writes no binary log, so it is safe on a replica. Passwords appear only
// as hashes.
func InitSQL(p InitParams) (string, error) {
	if p.AgentHosts == nil {
		p.AgentHosts = []string{"localhost", "127.0.0.1"}
	}
	if p.ReplicationHost == "" {
		p.ReplicationHost = "%"
	}
	if p.ProbeHost == "" {
		p.ProbeHost = "%"
	}
	if err := p.validate(); err != nil {
		return "", fmt.Errorf("init sql: %w", err)
	}
	var b strings.Builder
	b.WriteString("-- Accounts of zero. Run on every server of the group, as an administrator.\n")
	b.WriteString("SET SESSION sql_log_bin=0;\n")
	for _, host := range p.AgentHosts {
		a := account{p.AgentUser, host}.String()
		writeAccount(&b, a, p.AgentPassword, "")
		fmt.Fprintf(&b, "GRANT %s ON *.* TO %s;\n", strings.Join(agentGrants, ", "), a)
		for _, table := range agentTables {
			fmt.Fprintf(&b, "GRANT SELECT ON %s TO %s;\n", table, a)
		}
		if p.ManageEvents {
			b.WriteString("-- SET GLOBAL event_scheduler needs no less than SUPER. The others are to enable events on a new primary.\n")
			fmt.Fprintf(&b, "GRANT SUPER, EVENT, SET USER ON *.* TO %s;\n", a)
		}
	}
	if !p.LocalOnly {
		writeRemote(&b, p)
	}
	if p.BackupUser != "" {
		writeBackup(&b, p)
	}
	if p.ImportUser != "" {
		writeImport(&b, p)
	}
	b.WriteString("SET SESSION sql_log_bin=1;\n")
	b.WriteString("\n-- " + strings.ReplaceAll(strings.TrimSuffix(p.settings(), "\n"), "\n", "\n-- ") + "\n")
	return b.String(), nil
}

// writeRemote writes the accounts of replicas and proxies.
func writeRemote(b *strings.Builder, p InitParams) {
	r := account{p.ReplicationUser, p.ReplicationHost}.String()
	require := ""
	switch {
	case p.ReplicationX509:
		require = " REQUIRE X509"
	case p.ReplicationTLS:
		require = " REQUIRE SSL"
	case !p.KeepRequire:
		require = " REQUIRE NONE"
	}
	writeAccount(b, r, p.ReplicationPassword, require)
	fmt.Fprintf(b, "GRANT REPLICATION SLAVE ON *.* TO %s;\n", r)
	if p.ProbeUser != "" {
		b.WriteString("-- Proxies log in with this one to see whether the server lives. It may do nothing.\n")
		name := account{p.ProbeUser, p.ProbeHost}.String()
		if p.ProbePassword == "" {
			createAccount(b, name, p.AgentPassword)
		} else {
			writeAccount(b, name, p.ProbePassword, " REQUIRE NONE")
		}
	}
}

func (p InitParams) validate() error {
	var errs []error
	name := func(what, s string, pattern *regexp.Regexp) {
		if !pattern.MatchString(s) {
			errs = append(errs, fmt.Errorf("%s %q: only letters, digits and a few signs are allowed", what, clip(s)))
		}
	}
	name("agent user", p.AgentUser, userPattern)
	name("replication user", p.ReplicationUser, userPattern)
	name("replication host", p.ReplicationHost, hostPattern)
	for _, host := range p.AgentHosts {
		name("agent host", host, hostPattern)
	}
	if len(p.AgentHosts) == 0 {
		errs = append(errs, errors.New("agent host: missing"))
	}
	errs = append(errs, p.validateSettings())
	if p.AgentUser == p.ReplicationUser {
		errs = append(errs, errors.New("the agent and replication need an account each"))
	}
	if p.ProbeUser != "" {
		name("probe user", p.ProbeUser, userPattern)
		name("probe host", p.ProbeHost, hostPattern)
		if p.ProbeUser == p.AgentUser || p.ProbeUser == p.ReplicationUser {
			errs = append(errs, fmt.Errorf("probe user %s: it needs an account of its own, without privileges", p.ProbeUser))
		}
	}
	errs = append(errs, p.validateImport(), p.validateBackup())
	if p.AgentPassword == "" || p.ReplicationPassword == "" {
		errs = append(errs, errors.New("a password is empty"))
	}
	if _, err := quoteMax("replication password", p.ReplicationPassword, maxPasswordLiteral); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func writeAccount(b *strings.Builder, account, password, require string) {
	createAccount(b, account, password)
	fmt.Fprintf(b, "ALTER USER %s IDENTIFIED BY PASSWORD '%s'%s;\n", account, nativeHash(password), require)
}

func createAccount(b *strings.Builder, account, password string) {
	fmt.Fprintf(b, "CREATE USER IF NOT EXISTS %s IDENTIFIED BY PASSWORD '%s';\n", account, nativeHash(password))
}

// nativeHash is what the server stores for mysql_native_password.
func nativeHash(password string) string {
	first := sha1.Sum([]byte(password))
	second := sha1.Sum(first[:])
	return fmt.Sprintf("*%X", second)
}
