package mariadb

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// defaultHTTP is the default of the agent's --http.
const defaultHTTP = "127.0.0.1:7301"

// agentGrants are the least privileges that this package needs on MariaDB 10.11. The tests use them, and DESIGN.md
// explains each.
var agentGrants = []string{
	"BINLOG ADMIN", "BINLOG MONITOR", "CONNECTION ADMIN", "PROCESS", "READ_ONLY ADMIN", "RELOAD",
	"REPLICA MONITOR", "REPLICATION MASTER ADMIN", "REPLICATION SLAVE ADMIN",
}

// agentTables are the tables that the agent reads.
var agentTables = []string{"mysql.event", "mysql.global_priv", "mysql.roles_mapping"}

// tablesOf adds the grant tables under strict accounts, so that the agent can compare the accounts of one user.
func tablesOf(strict bool) []string {
	if !strict {
		return agentTables
	}
	return slices.Concat(agentTables, []string{"mysql.db", "mysql.tables_priv", "mysql.columns_priv", "mysql.procs_priv"})
}

// InitSQL returns the SQL that an administrator runs on each server, with the server's settings as comments. The SQL
// can be rerun, also to change a password. It writes no binary log, so it is safe on a replica. Passwords appear only
// as hashes.
func InitSQL(p core.InitParams) (string, error) {
	p = core.InitDefaults(p)
	if err := core.ValidateInit(p); err != nil {
		return "", fmt.Errorf("init sql: %w", err)
	}
	var b strings.Builder
	for _, host := range p.AgentHosts {
		a := account{p.AgentUser, host}.String()
		writeAccount(&b, a, p.AgentPassword, "")
		fmt.Fprintf(&b, "GRANT %s ON *.* TO %s;\n", strings.Join(agentGrants, ", "), a)
		b.WriteString("-- The agent gives a restarted replica the rows of its MEMORY tables back with this one.\n")
		fmt.Fprintf(&b, "GRANT BINLOG REPLAY ON *.* TO %s;\n", a)
		for _, table := range tablesOf(p.Strict) {
			fmt.Fprintf(&b, "GRANT SELECT ON %s TO %s;\n", table, a)
		}
		b.WriteString(lockGrants(a, true))
		if p.ManageEvents {
			b.WriteString("-- SET GLOBAL event_scheduler needs no less than SUPER. The others are to enable events on a new primary.\n")
			fmt.Fprintf(&b, "GRANT SUPER, EVENT, SET USER ON *.* TO %s;\n", a)
		}
	}
	if !p.LocalOnly {
		writeRemote(&b, p)
	}
	if p.Strict && !p.LocalOnly {
		writeChecks(&b, p)
		if err := writeVerify(&b, p); err != nil {
			return "", err
		}
	}
	if p.BackupUser != "" {
		writeBackup(&b, p)
	}
	if p.ImportUser != "" {
		writeImport(&b, p)
	}
	const title = "-- Accounts of zero. Run on every server of the group, as an administrator.\n"
	return title + accountScript(b.String()) + core.AsComment(settingsText(p)), nil
}

// writeRemote writes the accounts of replicas and proxies.
func writeRemote(b *strings.Builder, p core.InitParams) {
	r := account{p.ReplicationUser, p.ReplicationHost}.String()
	writeAccount(b, r, p.ReplicationPassword, core.RequireClause(p))
	fmt.Fprintf(b, "GRANT REPLICATION SLAVE ON *.* TO %s;\n", r)
	if p.ProbeUser != "" {
		b.WriteString("-- Proxies log in with this one to see whether the server lives. It may only see who holds a lock.\n")
		name := account{p.ProbeUser, p.ProbeHost}.String()
		if p.ProbePassword == "" {
			createAccount(b, name, core.FirstProbePassword(p))
		} else {
			writeAccount(b, name, p.ProbePassword, " REQUIRE NONE")
		}
		b.WriteString(lockGrants(name, false) + lockPlugin)
	}
}

// writeChecks writes the procedure for the proxies. EXECUTE IMMEDIATE spares the script a DELIMITER, which only the
// command-line client knows.
func writeChecks(b *strings.Builder, p core.InitParams) {
	prepare, create := core.ChecksSQL(p)
	b.WriteString("-- Proxies call this procedure in a client's session, to see that it has no temporary table. PUBLIC exists from 10.11 on.\n")
	fmt.Fprintf(b, "%s;\nEXECUTE IMMEDIATE '%s';\n", strings.Join(prepare, ";\n"), strings.ReplaceAll(create, "'", "''"))
	fmt.Fprintf(b, "EXECUTE IMMEDIATE IF(VERSION() REGEXP '^10[.]([0-9]|10)[.]', 'DO 0', '%s');\n", core.GrantChecks(publicRole))
	b.WriteString("-- Proxies check the logins of the server's accounts with these. They return no hash.\n")
	for _, statement := range core.LoginProcedures(core.MariaDB, p) {
		b.WriteString(statement + ";\n")
	}
}

// VerifySQL returns the script of mysql.VerifySQL.
func VerifySQL(p core.InitParams) (string, error) {
	var b strings.Builder
	err := writeVerify(&b, p)
	return accountScript(b.String()), err
}

func writeVerify(b *strings.Builder, p core.InitParams) error {
	b.WriteString("-- Agents compare the servers' definitions and rows with this one. Its password is derived from the agent's.\n")
	return core.VerifyAccounts(p, func(name, password, require string) {
		writeAccount(b, name, password, require+" PASSWORD EXPIRE NEVER ACCOUNT UNLOCK")
		fmt.Fprintf(b, "GRANT %s ON *.* TO %s;\n", strings.Join(core.VerifyGrants(core.MariaDB), ", "), name)
	})
}

func writeAccount(b *strings.Builder, account, password, require string) {
	createAccount(b, account, password)
	b.WriteString(hashLines("ALTER USER " + account + " IDENTIFIED BY PASSWORD '" + nativeHash(password) + "'" + require))
}

func createAccount(b *strings.Builder, account, password string) {
	b.WriteString(hashLines("CREATE USER IF NOT EXISTS " + account + " IDENTIFIED BY PASSWORD '" + nativeHash(password) + "'"))
	b.WriteString("GRANT USAGE ON *.* TO " + account + core.OwnLimit + ";\n")
}

// nativeHash is what the server stores for mysql_native_password.
func nativeHash(password string) string {
	first := sha1.Sum([]byte(password))
	second := sha1.Sum(first[:])
	return fmt.Sprintf("*%X", second)
}
