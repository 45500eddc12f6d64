package mysql8

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// The least privileges of zero's accounts. DESIGN.md explains each.
var (
	agentGrants = []string{
		"BACKUP_ADMIN", "BINLOG_ADMIN", "CLONE_ADMIN", "CONNECTION_ADMIN", "EVENT", "PROCESS", "RELOAD", "REPLICATION CLIENT", "REPLICATION SLAVE",
		"REPLICATION_SLAVE_ADMIN", "SYSTEM_USER", "SYSTEM_VARIABLES_ADMIN", "XA_RECOVER_ADMIN",
	}
	cloneGrants  = []string{"BACKUP_ADMIN"}
	backupGrants = []string{"BACKUP_ADMIN", "PROCESS"}
	importGrants = []string{"PROCESS", "REPLICATION CLIENT"}

	// These let the agent keep an event's definer. 8.2 has split the first into the other two.
	oldDefinerGrants = []string{"SET_USER_ID"}
	definerGrants    = []string{"ALLOW_NONEXISTENT_DEFINER", "SET_ANY_DEFINER"}
)

// replicationGrants include cloneGrants unless clones have an account of their own.
func replicationGrants(strict bool) []string {
	if strict {
		return []string{"REPLICATION SLAVE"}
	}
	return []string{"BACKUP_ADMIN", "REPLICATION SLAVE"}
}

const (
	performanceSchema = "performance_schema.*"

	maxUser                = 32 // characters
	maxReplicationPassword = 32 // bytes; CHANGE REPLICATION SOURCE refuses more

	// scriptLock is the named lock that a script, or the agent, holds while it has lifted super_read_only.
	scriptLock = "'zero.accounts'"
)

// Statements that enclose changes which stay on one server and take no GTID. read_only stays on meanwhile.
var (
	beginUnlogged = []string{
		"SET SESSION sql_log_bin=0", "DO GET_LOCK(" + scriptLock + ", 10)", "SET @zero_fenced=@@global.super_read_only, GLOBAL super_read_only=0",
	}
	endUnlogged = []string{
		"SET GLOBAL super_read_only=IF(@zero_fenced AND @@global.read_only, 1, @@global.super_read_only)",
		"DO RELEASE_LOCK(" + scriptLock + ")", "SET SESSION sql_log_bin=1",
	}
)

// Unlogged returns one line of statements that run statement on one server, read-only or not, without a GTID.
func Unlogged(statement string) string {
	return strings.Join(beginUnlogged, "; ") + "; " + statement + "; " + strings.Join(endUnlogged, "; ")
}

// InitSQL returns the script of mysql.InitSQL. Each statement has a line of its own.
func InitSQL(p core.InitParams) (string, error) {
	p = core.InitDefaults(p)
	if err := errors.Join(core.ValidateInit(p), validateLengths(p)); err != nil {
		return "", fmt.Errorf("init sql: %w", err)
	}
	var s script
	s.comment("Accounts and plugins of zero. Run on every server of the group, as an administrator, in one session.")
	s.comment("The script takes no GTID. It lifts super_read_only while it runs, and leaves read_only alone.")
	s.run(beginUnlogged...)
	for _, host := range p.AgentHosts {
		s.agent(core.Account(p.AgentUser, host), p)
	}
	if !p.LocalOnly {
		s.remote(p)
	}
	if p.Strict && !p.LocalOnly {
		if err := errors.Join(s.clones(p), s.verify(p)); err != nil {
			return "", err
		}
		s.checks(p)
	}
	if p.BackupUser != "" {
		s.comment("Full backups log in with this one.")
		for _, host := range p.AgentHosts {
			s.account(core.Account(p.BackupUser, host), p.BackupPassword, "", backupGrants)
		}
	}
	if p.ImportUser != "" {
		name := core.Account(p.ImportUser, p.ImportHost)
		s.comment("For zeroctl group import, which looks and changes nothing. Afterwards, on the primary: DROP USER IF EXISTS " + name + ";")
		s.account(name, p.ImportPassword, " REQUIRE NONE", importGrants)
		s.run("GRANT SELECT ON " + performanceSchema + " TO " + name)
	}
	s.plugins()
	s.run(endUnlogged...)
	return s.String() + core.AsComment(settingsText(p)), nil
}

// validateLengths applies the limits that only MySQL has.
func validateLengths(p core.InitParams) error {
	var errs []error
	for _, a := range [][2]string{
		{p.AgentUser, p.AgentPassword}, {p.ReplicationUser, ""}, {p.ProbeUser, p.ProbePassword}, {p.ImportUser, p.ImportPassword}, {p.BackupUser, p.BackupPassword},
	} {
		if len(a[0]) > maxUser {
			errs = append(errs, fmt.Errorf("user %s: MySQL allows %d characters", core.Clip(a[0]), maxUser))
		}
		if len(a[1]) > maxPassword {
			errs = append(errs, fmt.Errorf("the password of %s: MySQL allows %d bytes", core.Clip(a[0]), maxPassword))
		}
	}
	return errors.Join(append(errs, validateReplicationPassword(p.ReplicationPassword))...)
}

func validateReplicationPassword(password string) error {
	if len(password) > maxReplicationPassword {
		return fmt.Errorf("the replication password is too long: a MySQL replica takes at most %d bytes", maxReplicationPassword)
	}
	return nil
}

// script is SQL for the command-line client.
type script struct{ strings.Builder }

func (s *script) comment(text string) { s.WriteString("-- " + text + "\n") }

func (s *script) run(statements ...string) {
	for _, statement := range statements {
		s.WriteString(statement + ";\n")
	}
}

// choose runs one of two statements, as the server evaluates condition.
func (s *script) choose(condition, then, otherwise string) {
	s.evaluate("IF(" + condition + ", " + literal(then) + ", " + literal(otherwise) + ")")
}

// evaluate runs the statement that expression yields.
func (s *script) evaluate(expression string) {
	s.run("SET @zero_sql="+expression, "PREPARE zero_sql FROM @zero_sql", "EXECUTE zero_sql")
}

// literal quotes text without backslashes.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func (s *script) agent(name string, p core.InitParams) {
	s.account(name, p.AgentPassword, "", agentGrants)
	s.run("GRANT SELECT ON "+performanceSchema+" TO "+name, "GRANT SELECT ON mysql.* TO "+name) // a rewind keeps zero's accounts
	s.choose("VERSION() REGEXP '^8[.][0-2][.]'", "DO 0", grant([]string{"TRANSACTION_GTID_TAG"}, name))
	if p.ManageEvents {
		s.comment("To enable events on a new primary, with their definers.")
		s.choose("VERSION() REGEXP '^8[.][01][.]'", grant(oldDefinerGrants, name), grant(definerGrants, name))
	}
}

// remote writes the accounts of replicas and proxies.
func (s *script) remote(p core.InitParams) {
	s.account(core.Account(p.ReplicationUser, p.ReplicationHost), p.ReplicationPassword, core.RequireClause(p), replicationGrants(p.Strict))
	if p.ProbeUser == "" {
		return
	}
	s.comment("Proxies log in with this one to see whether the server lives. It may read only replication filters, the names of user variables and who holds locks.")
	name := core.Account(p.ProbeUser, p.ProbeHost)
	if p.ProbePassword == "" {
		s.run("CREATE USER IF NOT EXISTS "+name+identified(core.FirstProbePassword(p), ""), "ALTER USER "+name+core.OwnLimit)
	} else {
		s.account(name, p.ProbePassword, " REQUIRE NONE", nil)
	}
	s.run("GRANT SELECT (THREAD_ID, VARIABLE_NAME) ON performance_schema.user_variables_by_thread TO " + name)
	s.run("GRANT SELECT (OWNER_THREAD_ID) ON performance_schema.metadata_locks TO " + name)
	s.run("GRANT SELECT ON performance_schema.replication_applier_filters TO " + name)
}

// clones writes the account of clones, and takes its privilege from the replication account of an earlier script.
func (s *script) clones(p core.InitParams) error {
	password, err := core.ClonePassword(p.AgentPassword)
	if err != nil {
		return fmt.Errorf("init sql: the password of %s: %w", core.CloneUser, err)
	}
	s.comment("A clone logs in to its donor with this one. Its password is derived from the agent's.")
	s.account(core.Account(core.CloneUser, p.ReplicationHost), password, core.RequireClause(p), cloneGrants)
	s.run("REVOKE " + strings.Join(cloneGrants, ", ") + " ON *.* FROM " + core.Account(p.ReplicationUser, p.ReplicationHost))
	return nil
}

// VerifySQL returns the script of mysql.VerifySQL.
func VerifySQL(p core.InitParams) (string, error) {
	var s script
	s.run(beginUnlogged...)
	err := s.verify(p)
	s.run(endUnlogged...)
	return s.String(), err
}

func (s *script) verify(p core.InitParams) error {
	s.comment("Agents compare the servers' definitions and rows with this one. Its password is derived from the agent's.")
	return core.VerifyAccounts(p, func(name, password, require string) {
		s.account(name, password, require+" ACCOUNT UNLOCK", core.VerifyGrants(core.MySQL))
	})
}

// checks writes the procedure for the proxies. MySQL cannot prepare CREATE PROCEDURE, so the client needs a DELIMITER.
func (s *script) checks(p core.InitParams) {
	prepare, create := core.ChecksSQL(p)
	s.comment("Proxies call this procedure in a client's session, to see that it has no temporary table.")
	s.run(prepare...)
	s.WriteString("DELIMITER //\n" + create + "//\nDELIMITER ;\n")
	s.comment("Proxies check the logins of the server's accounts with these. They return no hash.")
	s.run(core.LoginProcedures(core.MySQL, p)...)
}

// account creates an account, or gives an existing one the password.
func (s *script) account(name, password, require string, privileges []string) {
	clauses := identified(password, require)
	s.run("CREATE USER IF NOT EXISTS "+name+clauses, "ALTER USER "+name+clauses, "ALTER USER "+name+core.OwnLimit)
	if len(privileges) > 0 {
		s.run(grant(privileges, name))
	}
}

// identified exempts the password from default_password_lifetime, which would lock zero out one day.
func identified(password, require string) string {
	return " IDENTIFIED WITH caching_sha2_password AS '" + passwordHash(password) + "'" + require + " PASSWORD EXPIRE NEVER"
}

func grant(privileges []string, name string) string {
	return "GRANT " + strings.Join(privileges, ", ") + " ON *.* TO " + name
}

// plugins installs the missing plugins. A server that has one side of semi-sync under its old name gets the other side under
// the old name too. plugin_load_add cannot do this: if it names the new plugins and mysql.plugin the old ones, neither loads.
func (s *script) plugins() {
	loaded := func(names ...string) string {
		return "EXISTS(SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME IN ('" + strings.Join(names, "','") + "'))"
	}
	install := func(side string) string {
		return literal("INSTALL PLUGIN rpl_semi_sync_" + side + " SONAME 'semisync_" + side + ".so'")
	}
	s.comment("The plugins for semi-sync and clones, unless they are loaded. Semi-sync may have its old names.")
	for _, side := range [][2]string{{"source", "master"}, {"replica", "slave"}} {
		s.evaluate(fmt.Sprintf("CASE WHEN %s THEN 'DO 0' WHEN %s THEN %s ELSE %s END",
			loaded("rpl_semi_sync_"+side[0], "rpl_semi_sync_"+side[1]), loaded("rpl_semi_sync_master", "rpl_semi_sync_slave"), install(side[1]), install(side[0])))
	}
	s.choose(loaded("clone"), "DO 0", "INSTALL PLUGIN clone SONAME 'mysql_clone.so'")
}
